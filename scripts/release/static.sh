#!/usr/bin/env bash
# Builds `netguard` as one static program, which contains all others and needs no library of the host. Prints its path.
set -euo pipefail
cd "$(dirname "$0")/../.."
source scripts/release/reproducible.sh
target=$(uname -m)-unknown-linux-musl
{
    command -v musl-gcc >/dev/null || scripts/setup/install-packages.sh musl-tools
    rustup target list --installed | grep -qx "$target" || rustup target add "$target"
    cargo build --locked --profile image --target "$target" -p netguard --bin netguard --features netguard-relay/kafka
} >&2
echo "target/$target/image/netguard"
