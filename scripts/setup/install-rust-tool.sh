#!/usr/bin/env bash
# Installs a tool into target/tools/NAME, unless it is installed: from conda-forge where micromamba exists, which takes
# seconds, or else from source. scripts/setup/install-rust-tool.sh NAME CONDA_VERSION CRATE_VERSION
set -euo pipefail
cd "$(dirname "$0")/../.."
place=$PWD/target/tools/$1
if [ -x "$place/bin/$1" ] || command -v "$1" >/dev/null; then exit 0; fi
if command -v micromamba >/dev/null && micromamba create --yes --quiet --prefix "$place" --channel conda-forge "$1=$2" >/dev/null; then
    exit 0
fi
cargo install "$1" --locked --debug --version "$3" --root "$place"
