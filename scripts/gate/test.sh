#!/usr/bin/env bash
# Runs the unit tests, which need neither root nor further programs: scripts/gate/test.sh [CRATE…].
set -euo pipefail
cd "$(dirname "$0")/../.."
[ -n "${NETGUARD_SUMMARY:-}" ] || exec scripts/gate/summary.sh scripts/gate/test.sh "$@"
# The tests of these crates need all programs to be compiled, so they run with the system tests.
crates=(--workspace --exclude=netguard{,-lab,-fuzz,-features})
[ $# -eq 0 ] || crates=("${@/#/--package=}")
mapfile -t skipped < <(sed -n 's/^[^#]/--skip=&/p' .config/system-tests)
scripts/gate/timed.sh "compiling the unit tests" cargo test --locked "${crates[@]}" --lib --no-run
# Many tests wait for timers or the disk.
NETGUARD_UNIT_TESTS=1 RUST_TEST_THREADS=${RUST_TEST_THREADS:-$(($(nproc) * 2))} \
    scripts/gate/timed.sh "unit tests" cargo test --locked "${crates[@]}" --lib --no-fail-fast --quiet -- "${skipped[@]}"
