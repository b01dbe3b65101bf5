# shellcheck shell=sh
# Each link and picture in the documents leads to a file and heading that exist, and README.md lists every page.
cd "$(dirname "$0")/../.." && exec /usr/bin/python3 - <<'END'
import pathlib, re, sys

def anchors(page):
    return [re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in re.findall(r"(?m)^#+ (.*)", page.read_text("utf-8"))]

top = pathlib.Path()
guides = list(top.glob("docs/*.md"))
wrong = [f"README.md lacks {page}" for page in guides if str(page) not in (top / "README.md").read_text("utf-8")]
for page in guides + list(top.glob("docs/*/*.md")) + list(top.glob("*.md")):
    for path, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", page.read_text("utf-8")):
        target = page.parent / path if path else page
        if not target.exists() or (anchor and anchor not in anchors(target)):
            wrong.append(f"{page}: no {path}#{anchor}")
sys.exit("\n".join(wrong) or 0)
END
