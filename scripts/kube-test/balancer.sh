# shellcheck shell=bash
# A load balancer with health checks before the NodePorts of a Service with `externalTrafficPolicy: Cluster`.
source scripts/kube-test/customers.sh

# At this NodePort, the server sees the addresses of clients.
direct_http=$(address_of_node 2):30081

# Sets `balancer` to a new private address, at which `by_tcp` passes on connections, and `by_http` requests with
# X-Forwarded-For. Each gets customers.
start_balancer() {
    balancer=10.0.8.$((3 + $(ip -n balancers -4 -oneline address | wc -l)))
    by_tcp=$balancer:80 by_http=$balancer:8080
    ip -n balancers address add "$balancer/24" dev eth0
    BALANCER=$balancer nsenter --net=/run/netns/balancers haproxy -f "$here/config/haproxy.cfg" >"$work/haproxy.log" 2>&1 &
    add_customer http_request "$by_tcp"
    add_customer http_request "$by_http"
    add_customer request "$balanced"
    check_nobody_is_harmed
}

# probe ADDRESS:PORT: lets a new attacker look for secrets, until it gets no answer.
probe() {
    local path status not_found=22
    add_attacker
    for path in .env .git/config .git/HEAD .aws/credentials .ssh/id_rsa .svn/entries wp-config.php.bak phpinfo.php \
        config.php.bak backup.sql actuator/env phpmyadmin/index.php; do
        status=0
        http_request "$attacker" "$1" "/$path" &>/dev/null || status=$?
        [ $status = $not_found ] || break
    done
    check "$attacker has probed at $1" test "$path" != .env
}
# The sensor judges the lines of the shop in their order, so it has then judged all earlier probes too.
check_direct_probes_are_blocked() {
    probe "$direct_http"
    eventually "the same probes without the balancer lead to a block" effective_block "$attacker"
    check "that attacker gets no answer" gets_no_answer "$attacker" "$direct_http"
}
