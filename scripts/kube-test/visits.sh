# shellcheck shell=bash
# The requests that customers.py sends during all stages, and the check that none of them is lost.
source scripts/kube-test/stage.sh

# The customers with which each stage begins, those of the current stage, and their requests during it.
regular_customers=/run/regular-customers customers=/run/customers visits=$work/customers.log

# Replaces the list at once, since customers.py may read it at any time.
set_customers() { cat >$customers.new && mv $customers.new $customers; }
# Makes the current customers those of all later stages.
keep_customers() { cp $customers $regular_customers; }
begin_stage() {
    touch $regular_customers
    set_customers <$regular_customers
    : >"$visits"
}

# has_requests_after LINE NUMBER: succeeds once each customer has that many requests after this line of the log.
has_requests_after() {
    local customer
    while read -r customer; do
        [ "$(tail -n "+$(($1 + 1))" "$visits" | grep -cF "$customer ")" -ge "$2" ] || return
    done <$customers
}
lost_requests() { grep -Ff $customers "$visits" | grep ' lost '; }
has_lost_or_sent() { lost_requests || has_requests_after "$@"; }
# await_requests NUMBER: waits until each customer has sent that many more, or one has lost a request.
await_requests() { eventually "the customers have gone on" has_lost_or_sent "$(wc -l <"$visits")" "$1" >/dev/null; }

# The first request that ends may have begun before this check, and the second one has not.
check_no_request_is_lost() {
    local lost
    [ -s $customers ] || return 0
    await_requests 2
    if lost=$(lost_requests); then fail "customers have lost requests:"$'\n'"$lost"; fi
    say "$(wc -l <$customers) customers have lost none of $(grep -cFf $customers "$visits") requests"
}

# interrupt ADDRESS:PORT…: names paths that the stage is about to interrupt. Their customers pause until the next stage.
interrupt() {
    local target
    check_no_request_is_lost
    for target in "$@"; do awk -v target="$target" '$3 != target' $customers | set_customers; done
}
