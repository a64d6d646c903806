#!/usr/bin/env bash
# Runs the tests of the workspace: scripts/test.sh [ARGUMENT…], with the arguments of test programs, such as a part of a
# name. The program `fleet` runs at the same time as all others, because it mostly waits for timers and other programs.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p target
: >target/not-checked
touch target/times
earlier_times=$(wc -l <target/times)
# Build programs and tests in one command, so that both use the same dependencies with the same features. The
# end-to-end tests start the daemons as processes.
scripts/timed.sh "compiling the tests" cargo build --locked --workspace --bins --tests
runner="CARGO_TARGET_$(rustc -vV | sed -n 's/^host: //p' | tr 'a-z-' 'A-Z_')_RUNNER"
export "$runner=$PWD/scripts/test-program.sh"
run() { cargo test --locked --workspace --no-fail-fast "$@"; }

others=()
shopt -s nullglob
for test in {.,lib}/*/tests/{*.rs,*/main.rs}; do
    name=$(basename "${test%/main.rs}" .rs)
    [ "$name" = fleet ] || others+=("--test=$name")
done
output=$(mktemp)
# A separate process group, so that these tests always end with this script.
set -m
run --test=fleet -- "$@" >"$output" 2>&1 &
fleet=$!
set +m
trap 'kill -- "-$fleet" 2>/dev/null || true; rm -f "$output"' EXIT
failed=0
run --lib --bins "${others[@]}" -- "$@" || failed=1
wait "$fleet" || failed=1
cat "$output"
tail -n +$((earlier_times + 1)) target/times | sort -rn
cat target/not-checked
exit "$failed"
