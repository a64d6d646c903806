# shellcheck shell=bash
# Unprivileged pods on node-2 scan pods, a node and the outside. Each is named, and none gets its node accused.
source scripts/kube-test/customers.sh
open_shop

scanners=(scans-neighbour scans-pod scans-node scans-outside)
remove_pods() { quietly kubectl delete pod -n shop -l stage=pod-scan --grace-period 1; }
# run_pod NAME NODE: starts a pod with a web server at port 8080.
run_pod() {
    quietly kubectl run "$1" -n shop --image localhost/nginx:1 --restart Never --labels stage=pod-scan \
        --overrides "{\"spec\": {\"nodeName\": \"node-$2\"}}" --command -- busybox httpd -f -p 8080
}
address_of_pod() { kubectl get pod -n shop "$1" -o 'jsonpath={.status.podIP}'; }
# scan POD ADDRESS PORTS: tries that many closed ports.
scan() {
    # shellcheck disable=SC2016 # The shell of the pod expands this.
    quietly kubectl exec -n shop "$1" -- busybox sh -c \
        'for port in `busybox seq 2001 $((2000 + $2))`; do busybox nc -w 1 "$1" $port; done; true' scan "$2" "$3"
}
# reaches POD TARGET
reaches() { kubectl exec -n shop "$1" -- busybox nc -w 2 "$(address_of_pod "$2")" 8080; }
has_event() { prints "Warning +$2 " kubectl describe pod -n shop "$1"; }
has_no_decision() { query "all(.decisions[]; .target != \"$1\")" blocklist; }

newest_alert=$(query '[.alerts[].id] | max // 0' alerts)
of_scans="[.alerts[] | select(.id > $newest_alert and .state == \"open\" and (.kind | test(\"compromised|member_attack|port_s\")))]"
are_only_pods_accused() {
    query "$of_scans | map(.host) | sort == $(printf '"shop/%s"\n' "${scanners[@]}" | jq -sc sort)" alerts
}

remove_pods
run_pod target-1 1
for pod in target-2 "${scanners[@]}"; do run_pod "$pod" 2; done
quietly kubectl wait pod -n shop -l stage=pod-scan --for condition=Ready --timeout 5m

scan scans-neighbour "$(address_of_pod target-2)" 40
scan scans-pod "$(address_of_pod target-1)" 40
scan scans-node "$(address_of_node 1)" 40
scan scans-outside 198.51.100.2 300
# The sensor judges the scans of its own host after 70 s.
judged_at=$((SECONDS + 80))
eventually "each pod has one alert with its name" are_only_pods_accused
for pod in "${scanners[@]}"; do eventually "$pod has an Event" has_event "$pod" NetworkScan; done
run_documented reference/kubernetes.md "kubectl events -n shop"
scanner=$(address_of_pod scans-neighbour)
check "explain names the pod" prints "is the pod shop/scans-neighbour" admin explain "$scanner"
check "without the label, the pod has no decision" has_no_decision "$scanner"
check "and reaches its neighbour" reaches scans-neighbour target-2

run_documented reference/kubernetes.md "kubectl label namespace shop"
# A sensor reports a pod once a minute, so the last reports of the other scans may still come.
for pod in "${scanners[@]}"; do attackers+=("$(address_of_pod "$pod")"); done
scan scans-neighbour "$(address_of_pod target-2)" 40
eventually "with the label, its next scan leads to a block" effective_block "$scanner"
eventually "which an Event reports" has_event scans-neighbour NetworkScanBlocked
for target in target-1 target-2; do check "it no longer reaches $target" not reaches scans-neighbour $target; done
check "other pods still reach each other" reaches target-1 target-2
is_node_judged() { [ $SECONDS -ge $judged_at ]; }
eventually "the sensor of node-2 has judged its own traffic" is_node_judged
check "there is no further alert" are_only_pods_accused
check_nobody_is_harmed

quietly kubectl delete pod -n shop scans-neighbour --grace-period 1
KUBE_TEST_DEADLINE=30 eventually "the block ends with the pod" has_no_decision "$scanner"
quietly kubectl label namespace shop netguard.io/enforce-
remove_pods

quietly nsenter --net=/run/netns/node-2 nmap -sT -r -Pn -n --max-retries 0 -p 3001-3040 "$(address_of_node 1)"
eventually "a scan by node-2 itself opens an alert about it" query "$of_scans | any(.kind == \"member_attack\")" alerts
for alert in $(query "$of_scans | .[].id" alerts); do quietly admin alerts resolve "$alert" --as real; done
check_nobody_is_harmed
