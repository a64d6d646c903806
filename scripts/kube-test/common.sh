# shellcheck shell=bash
# Paths, addresses and ways to wait, for all scripts of this test. They run in the root of the repository.
set -euo pipefail
shopt -s inherit_errexit
umask 022

export here=$PWD/scripts/kube-test tools=$PWD/target/tools work=$PWD/target/kube-test
export PATH=$tools/kube/bin:$tools/kube/usr/bin:$tools:$PATH:/usr/sbin:/sbin
# Helm and kubectl write their caches below HOME.
export HOME=$work KUBECONFIG=$work/kubeconfig no_proxy='*' NO_PROXY='*'
# The stage `rollback` returns to the first of more than ten revisions.
export HELM_MAX_HISTORY=0
export started=${started:-$EPOCHSECONDS}
# The router also runs the control plane, DNS, Jaeger and the webhook.
export router=192.0.2.1
# An address of the namespace `outside` that is blocked from the installation on.
export first_blocked=198.51.100.7
address_of_node() { echo "192.0.2.1$1"; }

say() { echo "[$((EPOCHSECONDS - started)) s] $*"; }
fail() {
    echo "kube-test: $*" >&2
    exit 1
}
not() { ! "$@"; }
# prints PATTERN COMMAND…: succeeds if the command does, and a line of its output matches.
prints() {
    local output
    output=$("${@:2}") && grep -qE -- "$1" <<<"$output" && return
    echo "$output" >&2
    return 1
}
# check WHAT COMMAND…: ends the test unless the command succeeds.
check() {
    "${@:2}" >/dev/null || fail "not true: $1"
    say "$1"
}
# eventually WHAT COMMAND…: repeats a command until it succeeds. The deadline only ends a test that hangs.
eventually() {
    local deadline=$((SECONDS + ${KUBE_TEST_DEADLINE:-300}))
    until "${@:2}" >"$work/last-attempt.log" 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "timed out: $1"$'\n'"$(<"$work/last-attempt.log")"
        sleep 2
    done
    say "$1"
}

# start PROGRAM ARGUMENT…: runs a server, with its log in the current directory.
start() { "$@" >"${1##*/}.log" 2>&1 & }
# enter PID COMMAND…: runs a command in the namespaces that this `unshare` has made.
enter() { nsenter --target "$1" --net --mount --pid="/proc/$1/ns/pid_for_children" env --chdir "$PWD" "${@:2}"; }
on_node() { enter "$(<"$work/node-$1/pid")" "${@:2}"; }
outside() { nsenter --net=/run/netns/outside "$@"; }
