#!/usr/bin/env bash
# Builds the files of a release in target/dist, from the commit that is checked out: scripts/release/release.sh [PART…], with the
# parts packages, static, image and sbom; by default all. Checksums and a signature cover them: see scripts/release/sign.sh.
#
# Two builds of a commit with the same toolchain and the same Debian are identical byte for byte, in any directory:
# scripts/tests/release-test.sh shows it.
set -euo pipefail
cd "$(dirname "$0")/../.."
parts=("$@")
[ $# -gt 0 ] || parts=(packages static image sbom)
builds() { [[ " ${parts[*]} " == *" $1 "* ]]; }
if [ -n "$(git status --porcelain)" ]; then
    echo "WARNING: there are uncommitted changes, so this build cannot be reproduced" >&2
fi
scripts/release/renew-lists.sh --check || echo "WARNING: this release has old lists of CDNs and crawlers" >&2
version=$(sed -n '/^\[workspace.package\]/,/^\[/s/^version = "\(.*\)"/\1/p' Cargo.toml)
architecture=$(dpkg --print-architecture)
dist=$PWD/target/dist
rm -rf "$dist"
mkdir -p "$dist"

if builds sbom && ! cargo cyclonedx --version >/dev/null 2>&1; then
    cargo install cargo-cyclonedx --locked --version 0.5.7
fi

# Fixes everything that differs between machines: the time, the language, and the directories in messages of the programs.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH LC_ALL=C TZ=UTC CARGO_INCREMENTAL=0 DPKG_DEB_THREADS_MAX=1
umask 022
source scripts/release/reproducible.sh

if builds packages; then
    rm -rf target/package/netguard_*
    make --no-print-directory package
    cp target/package/netguard_"$version"_*.{deb,tar.gz} "$dist"
fi
if builds static; then
    program=$(scripts/release/static.sh)
    NETGUARD_LAB_BIN=${program%/*} NETGUARD_PACKAGE_DIR=$dist scripts/release/package.sh static
    cp "$program" "$dist/netguard-static_${version}_$architecture"
fi
# The installer has the public keys, so that one trusted file is enough to check all others.
sed '/^# The keys of the maintainers/r packaging/release-keys' install.sh >"$dist/install.sh"
if builds image; then
    ARCHIVE_ONLY=$dist/netguard-image_${version}_$architecture.tar scripts/release/image.sh "netguard.invalid/netguard:$version"
fi
if builds sbom; then
    # This crate contains all programs. The tool writes a file for each member of the workspace.
    cargo cyclonedx --quiet --manifest-path standalone/Cargo.toml --format json --spec-version 1.5 \
        --features netguard-relay/kafka --override-filename netguard-sbom
    # The file contains a random number, the time, and paths of this machine, some of them encoded for a URL.
    created=$(date --utc --date="@$SOURCE_DATE_EPOCH" +%Y-%m-%dT%H:%M:%SZ)
    encoded=${PWD//\//%2F}
    sed -e '/"serialNumber": /d' -e "s|\"timestamp\": \"[^\"]*\"|\"timestamp\": \"$created\"|" \
        -e "s|$PWD|/netguard|g" -e "s|$encoded|%2Fnetguard|g" standalone/netguard-sbom.json \
        >"$dist/netguard_${version}_$architecture.cdx.json"
    find . -maxdepth 3 -name netguard-sbom.json -delete
fi
# Compressed files are searched by their content.
for file in "$dist"/*; do
    case $file in
    *.deb) content=(dpkg-deb --fsys-tarfile "$file") ;;
    *.rpm) content=(rpm2cpio "$file") ;;
    *.gz) content=(gzip -dc "$file") ;;
    *) content=(cat "$file") ;;
    esac
    if [ "$("${content[@]}" | grep -acF "$PWD" || true)" != 0 ]; then
        echo "$file contains the directory of this build, so it cannot be reproduced elsewhere" >&2
        exit 1
    fi
done
scripts/release/sign.sh "$dist"
ls -l "$dist" | awk 'NR > 1 { print $9, $5 }'
