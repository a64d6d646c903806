#!/usr/bin/env bash
# Checks format, lints and dependencies, and changes nothing. It lints the features of the tests, the lab and the demo.
# `make lint-release` lints those of releases.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ -n "${NETGUARD_SUMMARY:-}" ] || exec scripts/gate/summary.sh scripts/gate/verify.sh "$@"
scripts/gate/timed.sh format cargo fmt --all --check
# If one of these files changes, dpkg stops each upgrade of a host that has edited it with a question.
sha256sum --check --quiet packaging/debian/released-conffiles.sha256
scripts/gate/timed.sh "lints of scripts" scripts/gate/lint-scripts.sh
if [ "${RUSTC_WORKSPACE_WRAPPER:-}" = clippy-driver ]; then
    # The gate lints while it compiles the tests, and Cargo repeats the warnings of that build.
    build=(cargo build --locked --workspace --bins --tests --examples --quiet)
    messages=$("${build[@]}" --message-format json) || "${build[@]}"
    if grep -q '"level":"warning"' <<<"$messages"; then
        "${build[@]}"
        exit 1
    fi
else
    scripts/gate/timed.sh "lints of the tests' features" cargo clippy --locked --workspace --all-targets -- -D warnings
fi
scripts/gate/timed.sh "installing cargo-deny" scripts/setup/install-rust-tool.sh cargo-deny 0.19 0.20.2
PATH=$PATH:$PWD/target/tools/cargo-deny/bin scripts/gate/timed.sh "dependency policy" scripts/gate/deny.sh
