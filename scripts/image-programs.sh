#!/usr/bin/env bash
# Builds the program of the container image with and without the web console, in target/image-programs.
# `netguard-lab console --image-programs target/image-programs` compares their sizes.
# Run `make image` once first: it installs musl-tools and the Rust target.
set -euo pipefail
cd "$(dirname "$0")/.."
target=$(uname -m)-unknown-linux-musl
# As NAME FEATURES
build() {
    cargo build --locked --profile image --target "$target" -p netguard --bin netguard --features "$2"
    install -D -m 755 "target/$target/image/netguard" "target/image-programs/$1"
}
build without-console netguard-relay/kafka,without-console
build with-console netguard-relay/kafka
