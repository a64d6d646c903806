#!/usr/bin/env bash
# Puts what the servers install into target/servers/release: prepare.sh [SERVER…]. NETGUARD_STATIC_BIN names a directory
# with a static `netguard`, which saves building one for the old server.
set -euo pipefail
cd "$(dirname "$0")/../.."
source scripts/release/image-files.sh
export PATH=$PATH:/usr/sbin NETGUARD_PACKAGE_DIR=target/servers/release NETGUARD_QUICK_PACKAGES=1
release=$NETGUARD_PACKAGE_DIR servers=${*:-old docker}
which debootstrap systemd-nspawn ip nft >/dev/null || scripts/setup/install-packages.sh debootstrap systemd-container iproute2 nftables
rm -rf $release
scripts/release/package.sh debug
if [[ $servers == *old* ]]; then
    static=${NETGUARD_STATIC_BIN:+$NETGUARD_STATIC_BIN/netguard}
    [ -n "$static" ] || static=$(scripts/release/static.sh)
    NETGUARD_LAB_BIN=$(dirname "$static") scripts/release/package.sh static
fi
if [[ $servers == *docker* ]]; then
    scripts/setup/install-traefik.sh
    compose=$PWD/target/tools/compose
    [ -d "$compose" ] || micromamba create --yes --quiet --prefix "$compose" --channel conda-forge docker-compose >/dev/null
    cp -L target/tools/traefik "$compose/bin/docker-compose" compose.yaml scripts/release/Containerfile $release
    tar -C $release --strip-components 3 -xf $release/netguard_*.tar.gz ./usr/bin/netguard
    lay_out_image $release/image $release/netguard
fi
