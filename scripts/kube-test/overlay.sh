#!/usr/bin/env bash
# Connects the pods of a node to those of the other one as flannel does, with VXLAN and masquerading.
#   overlay.sh NUMBER ADDRESS OTHER_ADDRESS
set -euo pipefail
grep -qF scripts/kube-test/node.sh /proc/1/cmdline || { echo "only node.sh runs this" >&2; exit 1; }
number=$1 other=$((3 - $1)) address=$2 other_address=$3
all_pods=10.244.0.0/16 own_pods=10.244.$number.0/24
mac_of() { echo "02:00:00:00:01:0$1"; }

# The headers of VXLAN take 50 bytes.
ip link add flannel.1 address "$(mac_of "$number")" mtu 1450 up type vxlan id 1 dstport 8472 local "$address" dev eth0 nolearning
ip address add "10.244.$number.0/32" dev flannel.1
ip neighbour add "10.244.$other.0" lladdr "$(mac_of $other)" dev flannel.1 nud permanent
bridge fdb add "$(mac_of $other)" dev flannel.1 dst "$other_address"
ip route add "10.244.$other.0/24" via "10.244.$other.0" dev flannel.1 onlink

# Pods leave their network with the address of their node, and other sources enter the tunnel with that of flannel.1.
iptables -t nat -A POSTROUTING -s $all_pods ! -d $all_pods -j MASQUERADE --random-fully
iptables -t nat -A POSTROUTING ! -s $all_pods -d "$own_pods" -j RETURN
iptables -t nat -A POSTROUTING ! -s $all_pods -d $all_pods -j MASQUERADE --random-fully
