#!/usr/bin/env bash
# Runs the long tests, and those of the chart. `make test-long` installs the tools first.
set -euo pipefail
cd "$(dirname "$0")/.."
[ -n "${NETGUARD_SUMMARY:-}" ] || exec scripts/summary.sh scripts/test-long.sh "$@"
scripts/timed.sh chart scripts/chart.sh
scripts/test.sh long::
scripts/test.sh --ignored a_first_week_ends
scripts/test.sh --ignored a_large_import_leaves_room
# Debian has no Traefik, but micromamba can install it.
if command -v traefik micromamba >/dev/null; then
    make --no-print-directory peers-test
else
    echo "NOT RUN: the tests with Traefik need it, or micromamba" >>target/not-checked
fi
