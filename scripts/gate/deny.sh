#!/usr/bin/env bash
# Checks the dependency policy of deny.toml and known security advisories. If the RustSec database cannot be
# downloaded, its last local copy is used. Without a usable copy, the script prints a warning, which the gate
# repeats at its end. ADVISORIES=required makes that an error.
set -eu
not_checked=target/not-checked
mkdir -p target
cargo deny --workspace --locked check bans licenses sources

advisories() { output=$(cargo deny --workspace --locked "$@" check advisories 2>&1); }
has_copy() { compgen -G "${CARGO_HOME:-$HOME/.cargo}/advisory-dbs/*/.git" >/dev/null; }
if advisories; then
    echo "advisories ok"
elif ! grep -qiE 'failed to (fetch|load|open) advisory database|failed to prepare fetch' <<<"$output"; then
    echo "$output"
    exit 1
elif has_copy && advisories --offline; then
    echo "advisories ok according to the last copy of the RustSec database, which cannot be downloaded from here"
elif has_copy && ! grep -qiE 'staleness|failed to load' <<<"$output"; then
    echo "$output"
    exit 1
else
    echo "WARNING: known advisories about dependencies were NOT checked: the RustSec database cannot be downloaded from here," \
        "and there is no recent and complete copy of it. Run scripts/gate/deny.sh where github.com can be reached." | tee -a "$not_checked" >&2
    [ "${ADVISORIES:-}" != required ]
fi
