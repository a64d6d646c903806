# shellcheck shell=bash
# Floods a NodePort and the routed address with SYNs of forged sources, for longer than a liveness probe takes to restart a container.
source scripts/kube-test/site.sh
open_shop
seconds=75 min_packets=100000 sample_packets=20000
targets=("$direct" "$load_balancer:80")

netguard_pods() { pods 'app.kubernetes.io/component in (coordinator, sensor, responder, console, relay)'; }
# A restart changes the id of a container, and a pod that was not ready gets a new time in its conditions.
health() { netguard_pods | jq -c '.[] | [.metadata.name, .status.containerStatuses[].containerID, .status.conditions]'; }
received() { on_node 2 cat /sys/class/net/eth0/statistics/rx_packets; }
has_received() { [ "$(received)" -ge "$1" ]; }
passed_to_pods() { on_node 2 cat /sys/class/net/cni0/statistics/tx_packets; }
has_lasted() { [ $((SECONDS - began)) -ge $seconds ]; }
# memory_of CONTAINER_ID NODE: prints the peak and the limit in bytes, with either version of cgroups.
memory_of() {
    on_node "${2#node-}" find /sys/fs/cgroup -regextype egrep -regex ".*/$1/memory\.(peak|max|max_usage_in_bytes|limit_in_bytes)" \
        -exec cat {} + | sort -n | xargs
}

wait_for_fleet
health_before=$(health) received_before=$(received) began=$SECONDS
for target in "${targets[@]}"; do
    # At most 5,000 packets a second each. The answers end at the router.
    nsenter --net=/run/netns/outside hping3 --quiet --numeric --syn --rand-source --interval u200 --destport "${target#*:}" \
        "${target%:*}" &>>"$work/flood.log" &
done
for target in "${targets[@]}"; do
    eventually "$target gets a flood filter" \
        query "any(.decisions[]; .verb == \"shield\" and (.target | tostring | contains(\"$target\")))" blocklist
    eventually "the kernel of node-2 has it" prints "${target%:*} \. (tcp|6) \. ${target#*:}" on_node 2 nft list set inet netguard shield4
done

# If one of the two filters had no effect, half of the packets would pass.
passed_before=$(passed_to_pods)
eventually "the floods go on" has_received $(($(received) + sample_packets))
passed=$(($(passed_to_pods) - passed_before))
check "of at least $sample_packets packets, $passed have reached pods, those of customers included" test $passed -lt $((sample_packets / 4))
check "a new customer is served at the NodePort" request "$(new_client)" "$direct"
check "and one at the routed address" http_request "$(new_client)" "$load_balancer:80"

eventually "the floods have lasted $seconds s" has_lasted
stop_jobs
packets=$(($(received) - received_before))
check "node-2 has received $packets packets" test $packets -ge $min_packets
diff <(echo "$health_before") <(health) || fail "a pod has restarted or was not ready"
say "no pod has restarted, and all stayed ready"

netguard_pods | jq -r '.[] | [.metadata.name, .spec.nodeName, .status.containerStatuses[0].containerID] | @tsv' |
    while read -r name node container; do
        read -r peak limit < <(memory_of "${container#*//}" "$node")
        check "$name on $node has used at most $((peak >> 20)) of $((limit >> 20)) MiB" \
            test "$peak" -lt $((limit * 9 / 10)) -a "$limit" -le $((1 << 30))
    done
