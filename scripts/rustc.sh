#!/usr/bin/env bash
# Cargo starts the compiler through this script (.cargo/config.toml). A profile cannot optimise a library without also
# optimising its test programs, which takes longer than their tests.
case "$CARGO_PKG_NAME $* " in
# The tests of these compute more than that.
"netguard-learn "* | "netguard-attacks "* | "netguard-detect "* | "netguard-judge "*) ;;
*" --test "*" debug-assertions=on "* | *" debug-assertions=on "*"--test "*) set -- "$@" -C opt-level=0 ;;
esac
# Huge pages make the compiler faster.
MALLOC_CONF=${MALLOC_CONF:-thp:always} exec "$@"
