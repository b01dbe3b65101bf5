# pm.sh for SUSE, where hactl uses only the sources that a node has. Their layout and their keys are those of dnf.

zypper_fetch() { curl_fetch "$@"; }
zypper_offered() { :; }
zypper_owns() { dnf_owns "$@"; }
# Without autorefresh, zypper does not notice that the address of a source has changed.
zypper_refresh() { zypper --non-interactive refresh; }
zypper_pin() { case $1,$2 in kube*,*.*.*) echo "$1=$2" ;; *) echo "$1" ;; esac; }
zypper_install() { zypper --non-interactive install --oldpackage "$@"; }
zypper_held() { :; }
zypper_hold() { :; }
zypper_repair() { dnf_repair; }
zypper_renew_key() { dnf_renew_key; }
zypper_list_own() { dnf_list_own "$@"; }
