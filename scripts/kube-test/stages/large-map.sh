# shellcheck shell=bash
# Measures what the map of a large cluster costs a coordinator. It is no part of a whole run, and leaves its pods.
source scripts/kube-test/stage.sh
many=${KUBE_TEST_PODS:-5000} rate=50 seconds=60

# Prints the directory in /proc of the program in netguard-0.
coordinator() {
    local id
    id=$(kubectl get pod -n $system netguard-0 -o jsonpath='{.status.containerStatuses[0].containerID}')
    dirname "$(grep -ls "${id#*//}" /proc/[0-9]*/cgroup | head -n 1)"
}
mebibytes() { awk '$1 == "RssAnon:" { print int($2 / 1024) }' "$(coordinator)/status"; }
# cpu_share COMMAND…: prints the share of a core that the coordinator uses meanwhile.
cpu_share() {
    local process before began=$EPOCHREALTIME
    process=$(coordinator)
    before=$(awk '{ print $14 + $15 }' "$process/stat")
    "$@" >&2
    awk "{ printf \"%.1f %%\", (\$14 + \$15 - $before) / ($EPOCHREALTIME - $began) }" "$process/stat"
}

ensure namespace many
quietly kubectl apply -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "absent"}}'
eventually "pods can be created" kubectl get serviceaccount -n many default
say "before: $(cpu_share sleep $seconds) of a core, $(mebibytes) MiB"
"$here/many_pods.py" create "$many"
eventually "the coordinator knows the last pod" prints many/ admin explain "10.250.$(((many - 1) / 250)).$(((many - 1) % 250 + 2))"
say "with $many pods that change: $(cpu_share "$here/many_pods.py" change "$many" $rate $seconds) of a core, $(mebibytes) MiB"
quietly kubectl delete pod -n $system netguard-0
eventually "a new coordinator has listed them" prints many/ admin explain 10.250.0.2
say "after a start with them: $(mebibytes) MiB"
