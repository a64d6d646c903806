# shellcheck shell=bash
# Functions for all families of clients. A family defines `serve`, which starts its servers on the protected host,
# `attack`, and a function for each client, which fails unless the client got what it should.
# The current directory is shared by all of them. HOST is the address of the protected host, and LOGS is `yes` if its
# servers log where the sensor looks.
set -euo pipefail
shopt -s inherit_errexit
export HOME=$PWD
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY SSH_AUTH_SOCK

# from NUMBER COMMAND: runs a client in namespaces of its own, with the address 198.18.NUMBER.2. The current network
# namespace is its router. All processes of the client end with it.
from() {
    echo 1 >/proc/sys/net/ipv4/ip_forward
    exec unshare --net --pid --fork --kill-child --mount-proc \
        bash -c "$(declare -f); set -euo pipefail; shopt -s inherit_errexit; connect $1; $2" 9</proc/self/ns/net
}

connect() {
    local router=/proc/self/fd/9
    ip link add eth0 type veth peer name "client$1" netns $router
    nsenter --net=$router sh -c "ip addr add 198.18.$1.1/24 dev client$1 && ip link set client$1 up"
    ip addr add "198.18.$1.2/24" dev eth0
    ip link set lo up
    ip link set eth0 up
    ip route add default via "198.18.$1.1"
}

# eventually COMMAND…: repeats a command until it succeeds. The test limits the time.
eventually() { until "$@"; do sleep 0.1; done; }

listens() { [ -n "$(ss -Hlntu "sport = :$1")" ]; }

# has_lines COUNT PATTERN FILE
has_lines() { [ "$(grep -cE -- "$2" "$3")" -ge "$1" ]; }

# has_opened COUNT: whether this network namespace has tried to open this number of TCP connections.
has_opened() { [ "$(awk '/^Tcp: [0-9]/ { print $6 }' /proc/net/snmp)" -ge "$1" ]; }

# fails_with TEXT COMMAND…
fails_with() {
    local output
    if output=$("${@:2}" 2>&1); then return 1; fi
    grep -F -- "$1" <<<"$output" || { echo "$output"; return 1; }
}

# certificate NAME: writes NAME.key and NAME.crt.
certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=shop.example \
        -keyout "$1.key" -out "$1.crt"
}

# check_health NAME OPTION PORT RESULT: lets HAProxy check a port five times a second, 20 times.
check_health() {
    printf '%s\n' defaults 'timeout connect 5s' 'timeout client 5s' 'timeout server 5s' \
        'listen statistics' 'mode http' 'bind 127.0.0.1:8001' 'stats uri /' \
        'listen checked' 'bind 127.0.0.1:8000' "$2" "server host $HOST:$3 check inter 200ms" >"$1.cfg"
    haproxy -db -f "$1.cfg" &
    eventually has_opened 20
    curl -s http://127.0.0.1:8001/\;csv | grep "^checked,host,.*$4"
}
