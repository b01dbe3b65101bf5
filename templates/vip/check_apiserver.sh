#!/bin/bash
# Written by hactl. 'hactl apply' overwrites your changes.
#
# Watches {{what}}, and tells keepalived how strong this node's claim to the VIP is.
# 'journalctl -t hactl-vip' has each change, with its reason.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL=C
node='{{node}}' self='{{self}}' own='{{own}}' others=({{others}}) earlier={{earlier}}
vip='{{vip}}' entry='{{entry}}' arp='{{arp}}' interface='{{interface}}' api_port={{api_port}} etcd_port={{etcd_port}}
priority={{priority}} preempt={{preempt}} advert_ms={{advert_ms}}
{{paths}}script={{script}} run=/run/hactl-vip

has_vip() { [[ $(ip -o addr show to "$vip") ]]; }
{{notify}}
{{decide}}
{{ask}}
{{peers}}
{{watch}}
{{guard}}
{{handover}}
{{service}}
{{pods}}
case ${1:-} in
watch) watch ;;
install) install_service ;;
start) start_service ;;
stopping) keepalived_stops ;;
stopped) keepalived_stopped ;;
*) start_service && ! has_given_way ;; # for a vrrp_script
esac
