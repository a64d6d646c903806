#!/usr/bin/env bash
# Runs the tests that scripts/gate/test.sh leaves out, as root: scripts/gate/test-system.sh [ARGUMENT…], with the arguments of
# `cargo nextest run`, such as a part of a name. .config/nextest.toml has their weights. `make test-system` first installs
# their tools. With NEXTEST_PROFILE=load, it runs the load tests instead.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ -n "${NETGUARD_SUMMARY:-}" ] || exec scripts/gate/summary.sh scripts/gate/test-system.sh "$@"
scripts/setup/install-rust-tool.sh cargo-nextest 0.9.132 0.9.132
PATH=$PATH:$PWD/target/tools/cargo-nextest/bin

listed=$(sed -n 's/^[^#].*/| test(~&)/p' .config/system-tests)
selected="not kind(lib) | package(/^netguard(-lab|-fuzz)?\$/) ${listed//$'\n'/ }"
if [ "${NEXTEST_PROFILE:-}" = load ]; then
    selected="not default()"
    set -- --ignore-default-filter "$@"
elif command -v traefik micromamba >/dev/null; then
    scripts/setup/install-traefik.sh
else
    echo "NOT RUN: the tests with Traefik need it, or micromamba" >>target/not-checked
    selected="($selected) - test(/::traefik_/)"
fi

# Tests start the programs, which Cargo would not build for the tests of another crate.
scripts/gate/timed.sh "compiling the system tests" cargo build --locked --workspace --bins --tests
runner="CARGO_TARGET_$(rustc -vV | sed -n 's/^host: //p' | tr 'a-z-' 'A-Z_')_RUNNER"
export "$runner=$PWD/scripts/as-root.sh" NEXTEST_TEST_THREADS=${NEXTEST_TEST_THREADS:-$(($(nproc) * 4))}
code=0
scripts/gate/timed.sh "system tests" cargo nextest run --locked --workspace --tests --filterset "$selected" "$@" 2>&1 |
    tee target/system-tests.log || code=$?
echo "The slowest tests:"
sed -n 's/^ *PASS \[ *\([0-9]*\)[^)]*)/\1 s/p' target/system-tests.log | sort -rn | sed -n 1,30p
exit "$code"
