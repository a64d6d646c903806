#!/usr/bin/env bash
# Runs the tests of the capture ring under Miri, as far as Miri supports them: all unsafe code that needs no socket,
# and the parser of the ring's blocks. Needs rustup, which installs a nightly toolchain with the components miri and
# rust-src.
#
# Not included: `RingSocket`, whose socket options and memory mapping Miri does not support (sensor/tests/ring.rs
# tests them with a real kernel), and the rest of the sensor, which has no unsafe code.
set -euo pipefail
cd "$(dirname "$0")/../.."
if ! rustc +nightly --version >/dev/null 2>&1; then
    rustup toolchain install nightly --profile minimal
fi
if ! rustup +nightly component add miri rust-src; then
    echo "scripts/tests/miri.sh: this nightly has no miri, or static.rust-lang.org cannot be reached; nothing was run" >&2
    exit 1
fi
# Under Miri, tests are about a hundred times slower.
export PROPTEST_CASES="${PROPTEST_CASES:-16}"
flags="${MIRIFLAGS:--Zmiri-disable-isolation -Zmiri-strict-provenance}"
# A hang is a finding too. If everything is built already, a run takes a minute.
minutes="${MIRI_MINUTES:-30}"
log=$(mktemp)
trap 'rm -f "$log"' EXIT
miri() {
    MIRIFLAGS="$flags $1" timeout --verbose "${minutes}m" \
        cargo +nightly miri test --locked -p netguard-sensor --lib -- "${@:2}" 2>&1 | tee "$log"
    # If no test has this name any more, the run must fail.
    if ! grep -q ' [1-9][0-9]* passed;' "$log"; then
        echo "scripts/tests/miri.sh: no test is named ${*:2}" >&2
        return 1
    fi
}
miri "" capture::live::ring::
# A data race may need a certain interleaving of the threads, so this test runs with sixteen seeds.
miri "-Zmiri-many-seeds=0..16" --exact capture::live::ring::sys::tests::a_block_is_read_completely_while_others_are_written
