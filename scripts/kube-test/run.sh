#!/usr/bin/env bash
# Tests the chart on two real Kubernetes nodes, which run in namespaces of their own and reach no other host.
#   scripts/kube-test/run.sh                 starts a cluster, runs all stages, and removes the cluster
#   scripts/kube-test/run.sh up | down       starts a cluster that stays, or removes it
#   scripts/kube-test/run.sh STAGE…          runs these files of scripts/kube-test/stages in that cluster
#   scripts/kube-test/run.sh run COMMAND…    runs a command there, such as `kubectl get pods -A` or `admin status`
# NETGUARD_LAB_BIN can name a directory with the program `netguard`, which is otherwise built. Logs are in target/kube-test.
# NETGUARD_RELEASED does the same for the previous release. KUBE_TEST_SKIP lists stages that a whole run leaves out.
# Not tested: pulling images, the static program of `make image`, NetworkPolicies, other ingress controllers than Traefik.
set -euo pipefail
cd "$(dirname "$0")/../.."
control() { scripts/as-root.sh scripts/kube-test/control.sh "$@"; }

# Builds what these stages need. That cannot wait for them, since they run as root and without a network.
build_for() {
    local stage
    for stage in "$@"; do
        [ -f "scripts/kube-test/stages/$stage.sh" ] || { echo "scripts/kube-test/stages has no stage $stage" >&2; exit 2; }
        case $stage in
        images) [ -n "${NETGUARD_LAB_BIN:-}" ] || cargo build --locked --workspace --bins ;;
        from-*) scripts/setup/released.sh "${stage#from-}" >/dev/null ;;
        esac
    done
}

case ${1:-} in
'')
    stages=(images site install consoles ingress health login upgrade scan pod-logs addresses pod-scan forward-auth
        unlisted-balancer listed-balancer outside-host bypass flood rollback scaling grown-volumes lost-volumes reinstall from-0.5.0
        deleted-node documentation compose)
    for stage in ${KUBE_TEST_SKIP:-}; do mapfile -t stages < <(printf '%s\n' "${stages[@]}" | grep -vxF "$stage"); done
    scripts/setup/install-kube.sh
    build_for "${stages[@]}"
    control up
    trap 'control down' EXIT
    control stages "${stages[@]}"
    [ -z "${KUBE_TEST_SKIP:-}" ] || echo "NOT RUN: $KUBE_TEST_SKIP"
    ;;
up)
    scripts/setup/install-kube.sh
    control up
    ;;
down | run) control "$@" ;;
*)
    build_for "$@"
    control stages "$@"
    ;;
esac
