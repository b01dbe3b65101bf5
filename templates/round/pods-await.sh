# Waits up to 20 s for containers of the control plane that hactl has ended. Never fails.
# In: ended (the names of their pods).
for try in $(seq 40); do
	missing=
	for name in $ended; do [ "$(pod_pids "$name")" ] || missing=yes; done
	[ "$missing" ] || break
	[ "$try" != 10 ] || restart_kubelet
	sleep 0.5
done
exit 0
