#!/usr/bin/env bash
# Starts, enters and removes the cluster, as root. No other script of this directory runs in the machine's own namespaces.
source scripts/kube-test/common.sh

is_up() { [ -e "$work/pid" ] && grep -qsF "$here/cluster.sh" "/proc/$(<"$work/pid")/cmdline"; }
inside() {
    is_up || fail "no cluster runs: start one with scripts/kube-test/run.sh up"
    enter "$(<"$work/pid")" "$@"
}
has_started_or_failed() { [ -e "$work/ready" ] || ! kill -0 "$(<"$work/pid")"; }

# Fails as long as a process is left in one of them.
remove_cgroups() {
    local group
    while read -r group; do
        [ ! -d "$group" ] || find "$group" -depth -type d -exec rmdir {} + || return
    done <"$work/cgroups"
}

# All processes, mounts and interfaces end with the first process of the cluster.
down() {
    [ -e "$work/pid" ] || return 0
    if is_up; then kill -KILL "$(<"$work/pid")"; fi
    eventually "the cluster is removed" remove_cgroups
    rm -f "$work/pid"
    chown -R --no-dereference --reference=. "$work"
}

up() {
    if is_up; then fail "a cluster runs already: remove it with scripts/kube-test/run.sh down"; fi
    down
    rm -rf "$work"
    mkdir -m 700 "$work"
    touch "$work/cgroups"
    setsid unshare --net --mount --pid --fork --kill-child --mount-proc "$here/cluster.sh" >"$work/cluster.log" 2>&1 &
    echo $! >"$work/pid"
    trap down EXIT
    eventually "the cluster has started" has_started_or_failed
    is_up || fail "the cluster has stopped: $(<"$work/cluster.log")"
    trap - EXIT
}

run() { inside bash -c 'source scripts/kube-test/visits.sh; "$@"' run "$@"; }

stages() {
    local stage
    is_up || fail "no cluster runs: start one with scripts/kube-test/run.sh up"
    for stage in "$@"; do
        say "== $stage"
        run begin_stage
        inside bash "$here/stages/$stage.sh" && run check_no_request_is_lost && continue
        run describe_cluster >"$work/state.log" 2>&1 || true
        fail "the stage $stage has failed: see state.log and the other logs in target/kube-test"
    done
}

"$@"
