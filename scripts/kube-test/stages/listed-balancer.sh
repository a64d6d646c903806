# shellcheck shell=bash
# Probes come through a listed balancer to a trusted workload, whose log still names a node as their source.
source scripts/kube-test/balancer.sh

# route_pods direct|overlay
route_pods() {
    local node other
    for node in 1 2; do
        other=$((3 - node))
        case $1 in
        direct) on_node $node ip route add "10.244.$other.0/25" via "$(address_of_node $other)" ;;
        overlay) on_node $node ip route delete "10.244.$other.0/25" ;;
        esac
    done
}
# The balancer takes turns between the nodes, and each of them has to pass on enough probes.
check_probes() {
    local target
    for target in "$by_tcp" "$by_http" "$by_tcp" "$by_http"; do probe "$target"; done
    check_direct_probes_are_blocked
    check_nobody_is_harmed
}

set_values --set 'sensor.config.logs.proxies={10.0.8.0/24},sensor.config.logs.trusted_workloads={shop/storefront}'
wait_for_fleet
open_shop
start_balancer
eventually "the new sensor reads the log of the shop" prints "shop.storefront" admin status
check_probes
eventually "an alert names the address of node-1 in the tunnel" has_alert_about 10.244.1.0

# With flannel's DirectRouting, nodes of one network need no tunnel, and the log has the main address of node-1.
route_pods direct
trap 'route_pods overlay; stop_jobs' EXIT
eventually "without the tunnel, the log names node-1" prints "^$(address_of_node 1) " kubectl logs -n shop deployment/storefront --tail 100
check_probes
eventually "an alert names that address too" has_alert_about "$(address_of_node 1)"

leave_balancer
quietly helm rollback netguard --namespace $system "${until_ready[@]}"
wait_for_fleet
