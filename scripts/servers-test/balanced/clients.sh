# shellcheck shell=bash
# HAProxy on the host outside, and the customers and attackers who come through it.
site=203.0.113.80

# Port 80 passes on requests, and port 8080 whole connections, as the network balancers of clouds do.
start_balancer() {
    ip address add $site dev lo
    cat >/etc/haproxy/haproxy.cfg <<EOT
defaults
    timeout connect 3s
    timeout client 1m
    timeout server 1m
    source 10.0.8.5
listen requests
    bind $site:80
    mode http
    option forwardfor
    server web 10.0.8.1:80 check
listen connections
    bind $site:8080
    mode tcp
    server web 10.0.8.1:80 check
EOT
    systemctl restart haproxy
    eventually curl --fail "http://$site/"
}

# through_balancer CLIENT PORT PATH OPTION…: prints the status.
through_balancer() {
    curl --silent --interface "$1" --max-time 10 --output /dev/null --write-out '%{response_code}\n' "http://$site:$2$3" "${@:4}" || true
}

visit() {
    local customer=$(($1 % 8 + 1)) ports=(80 8080)
    through_balancer "198.51.100.$customer" "${ports[$1 % 2]}" / --user-agent "Mozilla/5.0 (X11; Linux) Firefox/13$customer.0"
}

keep_visiting() {
    local number=0
    until [ -e /tmp/closing-time ]; do
        visit $((number++))
        sleep 0.2
    done
}

seek_secrets() {
    local page
    for page in /.env /.git/config /.aws/credentials /wp-config.php.bak; do through_balancer 198.51.100.66 80 $page; done
}

guess_passwords() {
    local number
    for number in {1..30}; do through_balancer 198.51.100.66 80 /admin --user "user$number:guess$number"; done
}

# A request counts as slow once it is incomplete for 15 seconds.
send_slowly() (
    local connections=() connection
    trap '' PIPE
    for _ in {1..80}; do
        exec {connection}<>/dev/tcp/$site/8080
        printf 'GET / HTTP/1.1\r\nHost: shop.example\r\n' 2>/dev/null 1>&"$connection" || echo cut
        connections+=("$connection")
    done
    for _ in {1..10}; do
        sleep 2
        for connection in "${connections[@]}"; do printf 'X-Slow: 1\r\n' >&"$connection" || echo cut; done 2>/dev/null
    done
    echo sent
)

attack_last() {
    local number customers
    start_balancer
    for number in {1..8} 66; do ip address add "198.51.100.$number" dev lo; done
    for number in {1..30}; do visit "$number"; done >/tmp/visits
    keep_visiting >>/tmp/visits &
    customers=$!
    { seek_secrets && guess_passwords && send_slowly; } >/tmp/attacks
    # Once these direct attackers are stopped, the earlier attacks have been judged too.
    attacks
    touch /tmp/closing-time
    wait $customers

    echo "== balanced: customers have lost $(grep -cv '^200$' /tmp/visits) of $(wc -l </tmp/visits) requests"
    ! grep -qv '^200$' /tmp/visits || fail "customers have lost requests"
    [ "$(uniq -c /tmp/attacks | xargs)" = '4 404 30 401 1 sent' ] || fail "not all attacks have arrived: $(uniq -c /tmp/attacks)"
    [ ! -s /shared/passed ] || fail "direct attackers pass: $(cat /shared/passed)"
}
