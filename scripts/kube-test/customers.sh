# shellcheck shell=bash
# Customers who keep sending requests during attacks that come from the address of a node or a balancer.
source scripts/kube-test/shop.sh

# Each customer has a file here, with a line for each request.
visits=$(mktemp -d -p /run)
# These addresses may get decisions.
attackers=()

# http_request CLIENT ADDRESS:PORT [PATH]
http_request() { outside curl --silent --show-error --fail --max-time 10 --interface "$1" "http://$2${3:-/}"; }

# add_customer request|http_request ADDRESS:PORT
add_customer() {
    local client
    client=$(new_client)
    eventually "a customer is served at $2" "$1" "$client" "$2"
    touch "$visits/$client"
    while sleep 0.5; do
        if "$1" "$client" "$2" &>/dev/null; then echo served; else echo "lost at $2"; fi >>"$visits/$client"
    done &
}
# Sets `attacker` to a new public address. Many attackers in one /24 would get that blocked as a botnet.
add_attacker() {
    attacker=198.18.$(outside ip -4 -oneline address | wc -l).7
    outside ip address add "$attacker/32" dev eth0
    attackers+=("$attacker")
}

# Flood filters name no source.
sources_of_decisions() { query '[.decisions[] | select(.verb != "shield") | .target]' blocklist; }
open_busy_shop() {
    open_shop
    earlier_sources=$(sources_of_decisions)
}
has_alert_about() { query "any(.alerts[] | .. | strings; test(\"\\\\b$1\\\\b\"))" alerts; }

lost_requests() { cat "$visits"/* | grep ^lost | sort | uniq -c; }
# has_requests NUMBER: succeeds once each customer has sent that many, or one has lost a request.
has_requests() {
    local file
    if lost_requests; then return; fi
    for file in "$visits"/*; do [ "$(wc -l <"$file")" -ge "$1" ] || return; done
}
# A wrong decision gets the time of 20 requests to take effect.
check_nobody_is_harmed() {
    local file most lost sources innocents
    most=$(for file in "$visits"/*; do wc -l <"$file"; done | sort -n | tail -n 1)
    eventually "the customers have gone on" has_requests $((most + 20))
    lost=$(lost_requests) || true
    sources=$(sources_of_decisions) || fail "the coordinators do not answer. Requests of customers: ${lost:-none lost}"
    innocents=$(jq -r ". - $earlier_sources - \$ARGS.positional | join(\" \")" --args "${attackers[@]}" <<<"$sources")
    [ -z "$lost$innocents" ] || fail "decisions about others than attackers: ${innocents:-none}. Requests of customers: ${lost:-none lost}"
    say "customers have lost none of $(cat "$visits"/* | wc -l) requests, and only attackers have decisions"
}
