# Prints how much of a file has arrived, or "whole", and then the unused KiB of its file system.
# In: path, sum.
dir=${path%/*}
until [ -d "$dir" ]; do dir=${dir%/*}; dir=${dir:-/}; done
if [ -f "$path" ] && [ "$(sha256sum <"$path")" = "$sum  -" ]; then
	echo whole
else
	stat -c %s "$path.$sum.part" 2>/dev/null || echo 0
fi
df -Pk "$dir" | awk 'END { print $4 }'
