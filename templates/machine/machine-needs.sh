# Prints which of a kit's packages the node lacks for an installation. Comes after pm.sh.
# In: files (the names of all), and names, version, extras and kit as in machine-install.sh.
# shellcheck disable=SC2086,SC2046 # lists
set -ef
pm use_kit "$kit"
pm lacks "$files" $(for name in $names; do pm pin "$name" "$version"; done) $extras
