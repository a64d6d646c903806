# shellcheck shell=bash
# Load balancers with health checks before NodePorts, and probes that come through them.
source scripts/kube-test/customers.sh

# At this NodePort, the server sees the addresses of clients.
direct_http=$(address_of_node 2):30081

# run_balancer ADDRESS HTTP_NODE_PORT HTTPS_NODE_PORT [OPTION…]: starts a job that passes on connections at the ports 80 and 443, and
# requests with X-Forwarded-For at port 8080.
run_balancer() {
    BALANCER=$1 HTTP_PORT=$2 HTTPS_PORT=$3 nsenter --net=/run/netns/balancers haproxy -f "$here/config/haproxy.cfg" "${@:4}" \
        &>"$work/haproxy-$1.log" &
}

# Starts a further balancer, before the Service that hides its clients. Sets `balancer` to its new private address, at which
# `by_tcp` passes on connections, and `by_http` requests. Each gets a customer.
start_balancer() {
    balancer=10.0.8.$((3 + $(ip -n balancers -4 -oneline address | wc -l)))
    by_tcp=$balancer:80 by_http=$balancer:8080
    ip -n balancers address add "$balancer/24" dev eth0
    run_balancer "$balancer" 30080 "${balanced#*:}"
    add_customer http_request "$by_tcp"
    add_customer http_request "$by_http"
    check_nobody_is_harmed
}
# The customers leave first. Then the balancer ends with the other jobs of the stage.
leave_balancer() { interrupt "$by_tcp" "$by_http"; }

# probe ADDRESS:PORT [PATH…]: lets a new attacker look for secrets or for these paths, until it gets no answer.
probe() {
    local path status not_found=22 paths=("${@:2}")
    [ $# -gt 1 ] || paths=(.env .git/config .git/HEAD .aws/credentials .ssh/id_rsa .svn/entries wp-config.php.bak phpinfo.php
        config.php.bak backup.sql actuator/env phpmyadmin/index.php)
    add_attacker
    for path in "${paths[@]}"; do
        status=0
        http_request "$attacker" "$1" "/$path" &>/dev/null || status=$?
        [ $status = $not_found ] || break
    done
    check "$attacker has probed at $1" test "$path" != "${paths[0]}"
}
# The sensor judges the lines of the shop in their order, so it has then judged all earlier probes too.
check_direct_probes_are_blocked() {
    probe "$direct_http"
    eventually "the same probes without the balancer lead to a block" effective_block "$attacker"
    check "that attacker gets no answer" gets_no_answer "$attacker" "$direct_http"
}
