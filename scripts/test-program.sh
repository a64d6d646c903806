#!/usr/bin/env bash
# Runs one test program for Cargo: as root, which network namespaces need, and with its seconds.
here=$(dirname "$0")
program=$(basename "$1")
exec "$here/timed.sh" "tests of $CARGO_PKG_NAME: ${program%-*}" "$here/as-root.sh" "$@"
