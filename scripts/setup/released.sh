#!/usr/bin/env bash
# Builds the programs of an earlier release from the git history, only once, and prints their directory.
#   scripts/setup/released.sh VERSION
# NETGUARD_RELEASED can name a directory that already contains them. docs/guarantees.md lists the commit of each
# release. Its sources, with the chart and the scripts for packages, are unpacked into target/released/VERSION/source.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=${1:?"$(sed -n 3p "$0")"}
commit=$(sed -n "s/^| $version | \`\([0-9a-f]*\)\`.*/\1/p" docs/guarantees.md)
[ -n "$commit" ] || { echo "docs/guarantees.md has no release $version" >&2; exit 1; }
folder=$PWD/target/released/$version
if [ ! -d "$folder/source" ]; then
    git cat-file -e "$commit^{commit}" 2>/dev/null ||
        { echo "this clone's history does not have $commit: git fetch --unshallow" >&2; exit 1; }
    mkdir -p "$folder/unpacking"
    git archive "$commit" | tar -x -C "$folder/unpacking"
    mv "$folder/unpacking" "$folder/source"
fi
if [ -n "${NETGUARD_RELEASED:-}" ]; then
    echo "$NETGUARD_RELEASED"
    exit
fi
programs=(-p netguard-admin -p netguard-coordinator -p netguard-responder -p netguard-sensor -p netguard)
if [ ! -e "$folder/ready" ] || [ ! -e "$folder/build/debug/${programs[-1]}" ]; then
    echo "building $version (commit $commit), only once" >&2
    # The Cargo.lock of that commit determines the dependencies.
    (cd "$folder/source" && CARGO_TARGET_DIR="$folder/build" "${CARGO:-cargo}" build --locked --bins "${programs[@]}") >&2
    touch "$folder/ready"
fi
echo "$folder/build/debug"
