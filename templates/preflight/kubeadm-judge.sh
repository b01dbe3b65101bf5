# shellcheck shell=sh disable=SC2154
# Lets kubeadm judge a configuration, and prints its error. In: program, config, for_init. The exit status is 0 if it
# takes it, or else 11. With for_init, it is 10 if only the strict check refuses it: 'images list' reads it as 'init' does.
# It is 12 if the program is not installed.
#
# Without an exact version, kubeadm would ask the internet for one. A proxy with an impossible port ends that before a
# socket is opened, and kubeadm takes its own version.
command -v "$program" >/dev/null || exit 12
nowhere=http://127.0.0.1:99999
export HTTPS_PROXY=$nowhere https_proxy=$nowhere HTTP_PROXY=$nowhere http_proxy=$nowhere NO_PROXY='' no_proxy=''
ask() { printf %s "$config" | "$program" config "$@" --config /dev/stdin; }
said=$(ask validate 2>&1 >/dev/null) && exit
[ $? -le 3 ] || exit 1
[ -z "$for_init" ] || ask images list >/dev/null || exit 11
printf '%s\n' "$said" >&2
if [ "$for_init" ]; then exit 10; else exit 11; fi
