#!/usr/bin/env bash
# Runs checks, and then prints the seconds of their phases and, last, all that they skipped: scripts/gate/summary.sh COMMAND…
# Scripts run themselves through it unless NETGUARD_SUMMARY is set, so only the outermost one empties the lists.
set -u
mkdir -p target
: >target/times
: >target/not-checked
NETGUARD_SUMMARY=1 "$@"
code=$?
sort -rn target/times
echo "$SECONDS s in all"
sort -u target/not-checked
exit "$code"
