# Counts the objects of each kind in the file 'keys'.
# /registry/pods/NAMESPACE/NAME, /registry/services/specs/NAMESPACE/NAME,
# /registry/GROUP/RESOURCE/NAMESPACE/NAME
awk -F/ '
	NF > 3 {
		kind = $3 == "minions" ? "nodes" : $3
		n[$3 ~ /\./ || $3 == "services" ? $3 "/" $4 : kind]++
	}
	END { for (kind in n) print kind, n[kind] }
' keys | sort
