# shellcheck shell=bash
# Probes and slow requests come through a balancer that no setting names.
source scripts/kube-test/balancer.sh
open_shop
start_balancer

probe "$by_tcp"
probe "$by_http"
eventually "status says that the Service hides its clients" prints "shop/hides-clients: .*externalTrafficPolicy: Local" admin status
check_direct_probes_are_blocked
check_nobody_is_harmed

# send_slowly NUMBER ADDRESS:PORT
send_slowly() {
    add_attacker
    nsenter --net=/run/netns/outside "$here/slow_requests.py" "$1" "$attacker" "$2" &
}
send_slowly 80 "$by_tcp"
eventually "80 slow requests through the balancer open an alert that names it" has_alert_about "$balancer"
check_nobody_is_harmed
eventually "a problem in status names the balancer" query "any(.attention[]; contains(\"$balancer\"))" status

send_slowly 40 "$direct_http"
eventually "slow requests without the balancer lead to a block" effective_block "$attacker"
check_nobody_is_harmed
leave_balancer
