# shellcheck shell=bash
# A web server in a pod, and its clients outside of the cluster.
source scripts/kube-test/visits.sh

# At the first NodePort the server sees the addresses of clients, at the second one that of node-1.
direct=$(address_of_node 2):30443 balanced=$(address_of_node 1):30444
export direct balanced

# Prints a new address of the namespace `outside`.
new_client() {
    local address
    address=198.51.100.$((10 + $(outside ip -4 -oneline address | wc -l)))
    outside ip address add "$address/24" dev eth0
    echo "$address"
}
# request CLIENT ADDRESS:PORT [PATH]
request() {
    outside curl --silent --show-error --fail --max-time 5 --interface "$1" --cacert "$work/ca.crt" --connect-to "::$2" \
        "https://shop.example${3:-/}"
}
gets_no_answer() {
    local status=0 timed_out=28
    request "$@" 2>/dev/null || status=$?
    [ $status = $timed_out ]
}
# Prints the block of this address, if it is effective on both nodes.
effective_block() { query 'first(.decisions[] | select(.verb == "block" and [.hosts[].effective] == [true, true]))' explain "$1"; }

# Enforces decisions, and sets `customer`, a client that never attacks.
open_shop() {
    quietly admin policy apply --mode enforce
    customer=$(new_client)
    check "a new customer is served" request "$customer" "$direct"
}
