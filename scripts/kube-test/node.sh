#!/usr/bin/env bash
# Runs the node with this number: containerd, kubelet and kube-proxy, in namespaces and cgroups of their own.
source scripts/kube-test/common.sh
number=$1 name=node-$1
cgroup_type=$(stat --file-system --format %T /sys/fs/cgroup)

# Prints the controllers of each hierarchy of cgroup v1, and the group of this process in it.
hierarchies() { awk -F : '$2 { print $2, $3 }' /proc/self/cgroup; }
# Moves this process into a new cgroup below the given one, and lists that for removal.
join_cgroup_below() {
    local group setting
    group=$(mktemp -d "${1%/}/netguard-$name.XXXXXX")
    echo "$group" >>"$work/cgroups"
    for setting in cpuset.cpus cpuset.mems; do
        if [ -e "$1/$setting" ]; then cat "$1/$setting" >"$group/$setting"; fi
    done
    echo $$ >"$group/cgroup.procs"
}

if [ $$ != 1 ]; then
    mkdir -p "$work/$name/log"
    echo $$ >"$work/$name/pid"
    if [ "$cgroup_type" = cgroup2fs ]; then
        # Only the root can both have processes and pass controllers on.
        join_cgroup_below /sys/fs/cgroup
    else
        hierarchies | while read -r controllers path; do join_cgroup_below "/sys/fs/cgroup/${controllers#name=}$path"; done
    fi
    exec nsenter --net="/run/netns/$name" unshare --mount --pid --uts --ipc --cgroup --fork --kill-child --mount-proc "$0" "$number"
fi

cd "$work/$name" || exit
hostname "$name"
mount --make-rshared /
for directory in /run /var/lib; do mount -t tmpfs -o mode=755 tmpfs $directory; done
mount --bind log /var/log
mount -t sysfs sysfs /sys
mount -t bpf bpf /sys/fs/bpf
if [ "$cgroup_type" = cgroup2fs ]; then
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    mkdir /sys/fs/cgroup/system
    echo $$ >/sys/fs/cgroup/system/cgroup.procs
    sed -E 's/[^ ]+/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control
else
    mount -t tmpfs tmpfs /sys/fs/cgroup
    hierarchies | while read -r controllers _; do
        mount --mkdir -t cgroup -o "${controllers/#name=/none,name=}" cgroup "/sys/fs/cgroup/${controllers#name=}"
    done
fi
# The kubelet would set these for the whole machine, so it gets files that have its values already.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=$(mktemp -p /run)
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
done
mount --bind /dev/null /dev/kmsg
sysctl -qw net.ipv4.ip_forward=1 net.ipv4.ping_group_range='0 0'
"$here/overlay.sh" "$number" "$(address_of_node "$number")" "$(address_of_node $((3 - number)))"

mkdir -p /run/cni/config
ln -s "$tools/kube/usr/lib/cni" /run/cni/bin
cat >/run/cni/config/pods.conflist <<EOT
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
  "hairpinMode": true, "mtu": 1450, "ipam": {"type": "host-local", "subnet": "10.244.$number.0/24"}}]}
EOT
start containerd --config "$here/config/containerd.toml"
eventually "containerd answers on $name" ctr version
start kubelet --kubeconfig "$KUBECONFIG" --config "$here/config/kubelet.yaml" --node-ip "$(address_of_node "$number")"
# With these zeros, kube-proxy leaves the machine's settings alone.
start kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/16 --oom-score-adj 0 --conntrack-max-per-core 0 \
    --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
wait
