# shellcheck shell=bash
# Two programs of tc stand in for Cilium's host routing: they carry the packets of a pod past netfilter.
source scripts/kube-test/shop.sh
open_shop

# The two programs also bypass the translation of addresses, so this copy of the shop belongs to no Service.
kubectl get deployment -n shop storefront -o json | jq '{apiVersion: "v1", kind: "Pod", metadata: {name: "bypassed"}, spec: .spec.template.spec}' |
    quietly kubectl create -n shop -f -
quietly kubectl wait -n shop pod/bypassed --for condition=Ready --timeout 10m
pod=$(kubectl get pod -n shop bypassed -o jsonpath='{.status.podIP}')
index=$(kubectl exec -n shop bypassed -- busybox cat /sys/class/net/eth0/iflink)
veth=$(on_node 2 ip -json link | jq -r ".[] | select(.ifindex == $index) | .ifname")
uses() { query "any(.responders[]; .id == \"$1\" and .backend == \"$2\")" responders; }
restore_node() {
    on_node 2 nft delete table inet closed
    for interface in eth0 "$veth"; do on_node 2 tc filter delete dev "$interface" ingress pref 1; done
    quietly kubectl delete pod -n shop bypassed --now
}

# This rule proves the bypass: no packet reaches the pod through netfilter.
on_node 2 nft "table inet closed { chain to_pod { type filter hook forward priority 0; ip daddr $pod drop; }; }"
trap restore_node EXIT
blocked=$(new_client)
check "netfilter lets nothing through to the pod" gets_no_answer "$blocked" "$pod:8443"
quietly on_node 2 scripts/tests/bypass_netfilter.py eth0 "$veth" "$pod"
check "with the two programs, a client is served nevertheless" request "$blocked" "$pod:8443"
eventually "the responder of node-2 turns on its eBPF program by itself" uses node-2 nftables+ebpf
check "that of node-1 does not" uses node-1 nftables

quietly admin block "$blocked" --ttl 1h --reason "holds ahead of netfilter"
eventually "a block is reported as effective" effective_block "$blocked"
check "the blocked source gets nothing" gets_no_answer "$blocked" "$pod:8443"
check "the customer is served" request "$customer" "$pod:8443"

quietly kubectl delete pod -n $agents -l app.kubernetes.io/component=responder --field-selector spec.nodeName=node-2
check "the block holds while the responder's pod is replaced" gets_no_answer "$blocked" "$pod:8443"
wait_for_fleet
quietly admin unblock "$blocked"
eventually "the new responder lifts it" request "$blocked" "$pod:8443"
