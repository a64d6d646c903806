#!/usr/bin/env bash
# Checks the format, and runs the lints and the unit tests for the crates that changed: scripts/gate/check.sh [CRATE…].
# Changes are those that are not committed, and those since the commit BASE, by default where this branch left `main`.
set -euo pipefail
cd "$(dirname "$0")/../.."
cargo fmt --all --check
scripts/gate/lint-scripts.sh

crates=("$@")
if [ $# -eq 0 ]; then
    base=${BASE:-$(git merge-base HEAD main 2>/dev/null || echo HEAD)}
    changed=$(git diff --name-only --no-renames "$base" && git ls-files --others --exclude-standard)
    for manifest in */Cargo.toml lib/*/Cargo.toml; do
        if grep -qE "^(${manifest%Cargo.toml}|Cargo.toml$|clippy.toml$)" <<<"$changed"; then
            crates+=("$(sed -n '0,/^name = /s/^name = "\(.*\)"/\1/p' "$manifest")")
        fi
    done
fi
if [ ${#crates[@]} -eq 0 ]; then
    echo "no crate has changed; BASE=COMMIT checks those that changed since a commit"
    exit
fi
echo "checking ${crates[*]}"
selected=("${crates[@]/#/--package=}")
scripts/gate/timed.sh clippy cargo clippy --locked "${selected[@]}" --all-targets -- -D warnings
scripts/gate/test.sh "${crates[@]}"
