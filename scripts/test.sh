#!/usr/bin/env bash
# Runs the tests of the workspace: scripts/test.sh [ARGUMENT…], with the arguments of test programs, such as a part of a
# name. It fails if they select no test.
set -euo pipefail
cd "$(dirname "$0")/.."
[ -n "${NETGUARD_SUMMARY:-}" ] || exec scripts/summary.sh scripts/test.sh "$@"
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
    [[ $name =~ ^(fleet|standalone|responder)$ ]] || others+=("--test=$name")
done
output=$(mktemp -d)
# These mostly wait for timers and other programs, so they run beside all others. Each queue is a process group, so that
# it always ends with this script.
set -m
run --test=fleet -- "$@" >"$output/fleet" 2>&1 &
queues=($!)
run --test=standalone --test=responder -- "$@" >"$output/hosts" 2>&1 &
queues+=($!)
set +m
trap 'kill -- "${queues[@]/#/-}" 2>/dev/null || true; rm -r "$output"' EXIT
failed=0
run --lib --bins "${others[@]}" -- "$@" | tee "$output/others" || failed=1
for queue in "${queues[@]}"; do wait "$queue" || failed=1; done
cat "$output"/{hosts,fleet}
if ! grep -qE '^test result: (FAILED|ok\. [1-9])' "$output"/*; then
    echo "scripts/test.sh: no test was run for: $*" >&2
    failed=1
fi
exit "$failed"
