# Replaces the key of hactl's source of Kubernetes. Comes after pm.sh.
# In: key.
set -e
pm add_key kubernetes "$key"
