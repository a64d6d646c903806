#!/usr/bin/env bash
# Installs Traefik into target/tools for `make peers-test` and `make kube-test`. Debian has no package for it,
# so the script uses an installed traefik, or the package of conda-forge.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=3.6.12
tools=$PWD/target/tools
[ -x "$tools/traefik" ] && exit 0
mkdir -p "$tools"
if installed=$(command -v traefik); then
    ln -sfn "$installed" "$tools/traefik"
elif command -v micromamba >/dev/null; then
    echo "installing Traefik $version"
    micromamba create --yes --quiet --prefix "$tools/traefik-$version" --channel conda-forge "traefik=$version" >/dev/null
    ln -sfn "traefik-$version/bin/traefik" "$tools/traefik"
else
    echo "scripts/setup/install-traefik.sh: Traefik is missing: install it, or micromamba, which gets it from conda-forge" >&2
    exit 1
fi
