#!/usr/bin/env bash
# Builds the current commit twice, in directories of different names, and compares all files: scripts/tests/release-test.sh
# [PART…], with the parts of scripts/release/release.sh. Takes twice as long as a release.
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$PWD/target/release-test
rm -rf "$work"
mkdir -p "$work"
for copy in first second-elsewhere; do
    git clone --quiet --no-hardlinks . "$work/$copy"
    echo "== building in $work/$copy"
    # The builds share no files with each other or with this directory.
    env -u CARGO_TARGET_DIR -u RUSTC_WRAPPER -u RELEASE_KEY -u RELEASE_KEY_FILE "$work/$copy/scripts/release/release.sh" "$@"
    mv "$work/$copy/target/dist" "$work/$copy.dist"
    # A build takes several GiB.
    rm -rf "${work:?}/$copy"
done
if diff "$work/first.dist/SHA256SUMS" "$work/second-elsewhere.dist/SHA256SUMS"; then
    echo "both builds are identical:"
    cat "$work/first.dist/SHA256SUMS"
else
    echo "the builds differ: compare $work/*.dist, for example with diffoscope" >&2
    exit 1
fi
