#!/usr/bin/env bash
# Runs `netguard-lab fleet` at growing sizes, then all scenarios at the largest one. Needs root.
# Usage: scripts/tests/fleet-test.sh LAB [HOSTS]. The figures and their picture go to target/fleet.
set -euo pipefail
lab=$1 hosts=${2:-10000} results=target/fleet failed=
rm -rf "$results"
mkdir -p "$results"
trap 'rm -rf "$results/cache"' EXIT

run() {
    local name=$1
    shift
    echo "netguard-lab fleet $*"
    "$lab" fleet --json "$@" | tail -n 1 | tee "$results/$name.json" || failed="$failed $name"
    # `ok` leaves elections out, since a machine that has other work causes them too.
    grep -q '"elections":0,' "$results/$name.json" || failed="$failed $name(elections)"
}
scenario() { run "$@" --hosts "$hosts" --cache "$results/cache"; }

for size in 10 100 300 1000 3000; do
    [ "$size" -ge "$hosts" ] || run "size-$size" --hosts "$size"
done
scenario "size-$hosts"
scenario decisions --decision-rate 100 --record-rate 0
scenario evidence --decision-rate 0 --record-rate 100000 --attack spray
scenario overload --record-rate 300000 --seconds 120 --attack spray
for victim in leader owner all; do
    scenario "kill-$victim" --kill "$victim" --seconds 60
done
scenario content --content 256 --seconds 5
run preload --hosts $((hosts < 1000 ? hosts : 1000)) --preload 100000 --seconds 5
[ -z "$failed" ] || { echo "failed:$failed"; exit 1; }
"$(dirname "$0")/../docs/scaling_chart.py" "$results"/size-*.json >"$results/scaling.svg"
