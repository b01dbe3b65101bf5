# Gives the sources of packages that hactl has added their current logins.
set -e
for name in kubernetes containerd; do
	f=/etc/apt/sources.list.d/hactl-$name.sources
	! is_ours $f || apt_keep_login $name "$(sed -n 's/^URIs: //p' $f)"
	f=/etc/yum.repos.d/hactl-$name.repo
	is_ours $f || continue
	lines=$(dnf_login "$(sed -n 's/^baseurl=//p' $f)")
	updates $f "$(grep -av '^username="\|^password="' $f && printf %s "$lines")" ${lines:+600} || :
done
