# shellcheck shell=bash
# Customers and attackers, and the check that NetGuard tells them apart.
source scripts/kube-test/shop.sh

# These addresses may get decisions.
attackers=()

# http_request CLIENT ADDRESS:PORT [PATH]
http_request() { outside curl --silent --show-error --fail --max-time 10 --interface "$1" "http://$2${3:-/}"; }

# add_customer request|http_request ADDRESS:PORT: adds a customer until the end of the stage.
add_customer() {
    local client scheme=https
    [ "$1" = request ] || scheme=http
    client=$(new_client)
    eventually "a customer is served at $2" "$1" "$client" "$2"
    echo "$client $scheme $2" | cat $customers - | set_customers
}
# Sets `attacker` to a new public address. Many attackers in one /24 would get that blocked as a botnet.
add_attacker() {
    attacker=198.18.$(outside ip -4 -oneline address | wc -l).7
    outside ip address add "$attacker/32" dev eth0
    attackers+=("$attacker")
}

# Flood filters name no source.
sources_of_decisions() { query '[.decisions[] | select(.verb != "shield") | .target]' blocklist; }
# Before NetGuard is installed, there are none.
earlier_sources=$(sources_of_decisions 2>/dev/null) || earlier_sources=[]
has_alert_about() { query "any(.alerts[] | .. | strings; test(\"\\\\b$1\\\\b\"))" alerts; }

# A wrong decision gets the time of 10 requests to take effect.
check_nobody_is_harmed() {
    local lost sources innocents
    await_requests 10
    lost=$(lost_requests) || true
    sources=$(sources_of_decisions) || fail "the coordinators do not answer. Lost requests: ${lost:-none}"
    innocents=$(jq -r ". - $earlier_sources - \$ARGS.positional | join(\" \")" --args "${attackers[@]}" <<<"$sources")
    [ -z "$lost$innocents" ] || fail "decisions about others than attackers: ${innocents:-none}. Lost requests: ${lost:-none}"
    say "customers have lost no request, and only attackers have decisions"
}
