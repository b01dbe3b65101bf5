# Prints which of a kit's packages the node lacks for an installation. Comes after pm.sh.
# In: files (the names of all), and names, version, extras and kit as in machine-install.sh. For a check, list has
# the text of its Packages instead.
# shellcheck disable=SC2086,SC2046 # lists
set -ef
[ -z "$list" ] || { kit=$tmp/kit && mkdir "$kit" && printf %s "$list" >"$kit/Packages"; }
pm use_kit "$kit"
case "$extras " in *'- '*) apt_option APT::Get::Remove true ;; esac # one containerd takes the place of another
pm lacks "$files" $(for name in $names; do pm pin "$name" "$version"; done) $extras
