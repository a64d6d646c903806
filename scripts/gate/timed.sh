#!/usr/bin/env bash
# Runs a command, and prints its seconds: scripts/gate/timed.sh NAME COMMAND… They are also added to target/times, which
# scripts/gate/summary.sh prints at the end. Commands that take less than a second are left out there.
set -u
target=$(dirname "$0")/../../target
mkdir -p "$target"
SECONDS=0
"${@:2}"
code=$?
line=$(printf '%5d s  %s' "$SECONDS" "$1")
[ "$code" -eq 0 ] || line+=" (FAILED)"
echo "$line"
[ "$SECONDS" -eq 0 ] && [ "$code" -eq 0 ] || echo "$line" >>"$target/times"
exit "$code"
