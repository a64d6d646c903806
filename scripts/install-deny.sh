#!/usr/bin/env bash
# Installs cargo-deny into target/tools/deny, unless it is installed: from conda-forge where micromamba exists, which
# takes seconds, or else from source.
set -euo pipefail
cd "$(dirname "$0")/.."
place=$PWD/target/tools/deny
if [ -x "$place/bin/cargo-deny" ] || command -v cargo-deny >/dev/null; then exit 0; fi
if command -v micromamba >/dev/null &&
    micromamba create --yes --quiet --prefix "$place" --channel conda-forge 'cargo-deny=0.19' >/dev/null; then
    exit 0
fi
cargo install cargo-deny --locked --debug --version 0.20.2 --root "$place"
