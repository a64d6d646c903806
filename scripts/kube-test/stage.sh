# shellcheck shell=bash
# What all stages share: the release, the commands of the documentation, and queries of NetGuard.
source scripts/kube-test/common.sh
grep -qF "$here/cluster.sh" /proc/1/cmdline || fail "run stages with scripts/kube-test/run.sh"
trap 'echo "kube-test: failed: $BASH_COMMAND" >&2' ERR
stop_jobs() { jobs -p | xargs -r kill 2>/dev/null || true; }
trap stop_jobs EXIT

export system=netguard-system agents=netguard-agents page=kubernetes.md
until_ready=(--wait --timeout 10m)

# quietly COMMAND…: keeps the output in last-command.log, and shows it only if the command fails.
quietly() { "$@" >"$work/last-command.log" 2>&1 || fail "failed: $*"$'\n'"$(<"$work/last-command.log")"; }

# Prints the commands on the pages for users, each as `PAGE: COMMAND` on one line.
documented_commands() {
    perl -0777 -ne 's/ *\\\n */ /g; s/ +# .*//g; print "$ARGV: $1\n" while /(?:^[ \$]*|`)((?:helm|kubectl) [^\s`]+ [^`\n]+)/mg' \
        README.md docs/*.md docs/reference/*.md
}
# documented PAGE BEGINNING: prints the page's command with this beginning, which then counts as tested. PAGE is the end of its path.
documented() {
    local command
    command=$(grep -m 1 -F "$1: $2" <(documented_commands)) || fail "$1 has no command that begins with: $2"
    echo "${command#*: }" | tee -a "$work/tested-commands"
}
# run_documented PAGE BEGINNING ARGUMENT…: runs that command with further arguments.
run_documented() {
    local command
    command=$(documented "$1" "$2")
    quietly bash -c "$command \"\$@\"" documented "${@:3}"
}
set_values() { quietly helm upgrade netguard helm/netguard --namespace $system --reset-then-reuse-values "${until_ready[@]}" "$@"; }
# ensure ARGUMENT…: is `kubectl create` for an object that may exist already.
ensure() { kubectl create "$@" --dry-run=client -o yaml | quietly kubectl apply -f -; }

admin() { kubectl exec -n $system "${admin_pod:-netguard-0}" -- netguard-admin "$@"; }
# query FILTER ARGUMENT…: applies a filter of jq to an answer of netguard-admin, and fails if the result is false or missing.
query() {
    local answer
    answer=$(admin -o json "${@:2}") && [ -n "$answer" ] && jq --exit-status --raw-output "$1" <<<"$answer" && return
    echo "$answer" >&2
    return 1
}
has_voters() { query "[.coordinators[] | select(.membership == \"voter\") | .live] | length == $1 and all" coordinators status; }
has_mode() { query ".mode == \"$1\"" status; }
are_connected() { query "[.$1[] | select(.connected) | .id] | sort == [\"node-1\", \"node-2\"]" "$1"; }
# pods SELECTOR: prints the pods with these labels that are not stopping, as a JSON array.
pods() { kubectl get pods -A -l "$1" -o json | jq '[.items[] | select(.metadata.deletionTimestamp | not)]'; }

wait_for_fleet() {
    quietly kubectl rollout status -n $system statefulset,deployment --timeout 10m
    quietly kubectl rollout status -n $agents daemonset --timeout 10m
    eventually "three coordinators form a cluster" has_voters 3
    eventually "the sensors of both nodes are connected" are_connected sensors
    eventually "the responders of both nodes are connected" are_connected responders
}

is_in_kernels() {
    local node
    for node in 1 2; do prints "\\b$1\\b" on_node $node nft list table inet netguard || return; done
}
add_lasting_block() { quietly admin block $first_blocked --ttl 4h --reason "kept over everything that follows"; }
check_lasting_block() {
    eventually "the cluster has the first block" prints "$first_blocked\\b" admin blocklist
    eventually "both kernels have it" is_in_kernels $first_blocked
}

fleet_pod_ids() { pods 'app.kubernetes.io/component in (coordinator, sensor, responder)' | jq -r '.[].metadata.uid'; }
# rolls_out COMMAND…: runs a command that has to replace all coordinators and agents, and to keep the first block.
rolls_out() {
    local before after
    before=$(fleet_pod_ids)
    "$@"
    wait_for_fleet
    after=$(fleet_pod_ids)
    check "all of them run in new pods" not grep -F "$before" <<<"$after"
    check_lasting_block
}

describe_cluster() {
    kubectl get nodes,pods -A -o wide
    kubectl events -A --types Warning
    admin status
    admin events
}
