# A script that gets a word it does not support fails before it does anything.
. "$(dirname "$0")/lib.sh"

for script in programs images-pull etcd-restore kubeadm-clean drill-break; do
	# Without a PATH, it could not do much otherwise.
	fails 2 "unknown word 'true'" env PATH=/nonexistent how=true what=true /bin/sh "$tests/../templates"/*/"$script.sh"
done
