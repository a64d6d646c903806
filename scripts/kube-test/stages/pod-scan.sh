# shellcheck shell=bash
# An unprivileged pod scans the other node, which sees the address of the pod's node: that of the tunnel between them.
source scripts/kube-test/customers.sh
open_busy_shop
add_customer request "$direct"
add_customer request "$balanced"
check_nobody_is_harmed

# shellcheck disable=SC2016 # The shell of the pod expands this.
scan='for port in `busybox seq 2040 2079`; do busybox nc -w 1 "$1" $port; done; echo finished'
quietly kubectl delete pod -n shop scanner --ignore-not-found
quietly kubectl run scanner -n shop --image localhost/nginx:1 --restart Never \
    --overrides '{"spec": {"nodeName": "node-2"}}' --command -- busybox sh -c "$scan" scanner "$(address_of_node 1)"
eventually "a pod on node-2 has tried 40 closed ports of node-1" prints ^finished kubectl logs -n shop scanner
check_nobody_is_harmed
eventually "an alert names the address of node-2" has_alert_about "$(address_of_node 2)"

add_attacker
quietly outside nmap -sT -r -Pn -n -e eth0 -S "$attacker" --max-retries 0 -p 10250-10350 "$(address_of_node 1)"
eventually "a scan from outside leads to a block" effective_block "$attacker"
check "that scanner gets no answer" gets_no_answer "$attacker" "$direct"
check_nobody_is_harmed
quietly kubectl delete pod -n shop scanner
