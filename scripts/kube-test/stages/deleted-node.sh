# shellcheck shell=bash
# Removes node-2 as an autoscaler of nodes does. No stage that needs both nodes can follow.
source scripts/kube-test/site.sh

# The site first gets pods on node-1, and its address leads there. Only the NodePorts of node-2 itself end.
quietly kubectl cordon node-2
quietly kubectl scale -n shop deployment/storefront --replicas 2
set_traefik_values --set deployment.replicas=2
for namespace in shop traefik; do quietly kubectl rollout status -n $namespace deployment --timeout 10m; done
eventually "Traefik answers at node-1" http_request "$(new_client)" "$(address_of_node 1):${traefik_http#*:}"
interrupt "$direct" "$traefik_http" "$traefik_https"
keep_customers
# A cloud's balancer keeps each open connection at its node. A route cannot, so these customers pause while it changes.
interrupt "$load_balancer":{80,443}
await_requests 3
route_load_balancer 1
set_customers <$regular_customers

quietly kubectl drain node-2 --ignore-daemonsets --delete-emptydir-data --timeout 10m
wait_for_fleet
kill -KILL "$(<"$work/node-2/pid")"
eventually "a node that is off but not deleted is a problem" prints "node-2: sensor and responder not connected" admin status

quietly kubectl delete node node-2
# Alerts and metrics about missing agents come from these lists, so that none can come later.
for role in sensors responders; do
    eventually "the deleted node has left the list of $role" query "[.${role}[].id] == [\"node-1\"]" $role
done
eventually "status has no unexpected problem" has_no_problem "$site_balancer"
eventually "no alert is open, except about attackers and those problems" \
    query "all(.alerts[]; .sources > 0 or (tojson | test(\"hides-clients|$site_balancer\")))" alerts
check "the audit log has its removal" prints 'host\.deleted' admin audit
