#!/usr/bin/env bash
# Runs a command as root, through sudo if necessary. Network namespaces and nftables need root.
set -eu
if [ "$(id -u)" -eq 0 ]; then exec "$@"; fi
command -v sudo >/dev/null || { echo "this needs root: run it as root, or install sudo" >&2; exit 1; }
exec sudo --preserve-env=CI,NETGUARD_DATA,NETGUARD_BLESS,NETGUARD_ASSISTANT_URL,NETGUARD_ASSISTANT_MODEL,NETGUARD_LAB_BIN,NETGUARD_RELEASED,KUBE_TEST_DEADLINE,PROPTEST_RNG_SEED,SEED,RUST_LOG,RUST_BACKTRACE,CARGO_MANIFEST_DIR,CARGO_TARGET_TMPDIR "$@"
