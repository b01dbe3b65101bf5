# Adds lines to the journal. In: records (of runs and kubeconfigs), seen (what has happened on the nodes).
write() { [ ! "$2" ] || printf %s "$2" | timeout 3 systemd-cat -t "$1" -p notice; }
write hactl "$records" && write hactl-seen "$seen"
