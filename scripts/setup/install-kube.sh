#!/usr/bin/env bash
# Installs what `make kube-test` needs. Kubernetes comes from conda-forge and the container runtime from Debian. Both are only
# unpacked into target/tools/kube, so that no service starts on this machine.
set -euo pipefail
cd "$(dirname "$0")/../.."
from_conda=(kubernetes-{server,node,client}'=1.34' 'etcd=3' 'coredns=1' docker-compose)
from_debian=(containerd runc containernetworking-plugins busybox-static)
place=$PWD/target/tools/kube

missing=()
need() { PATH="$PATH:/usr/sbin:/sbin" command -v "$1" >/dev/null || missing+=("${2:-$1}"); }
for program in curl haproxy hping3 iptables jq nmap openssl python3; do need $program; done
need ip iproute2
need nft nftables
need nginx nginx-light
need strip binutils
need sysctl procps
[ -d /usr/share/ca-certificates/mozilla ] || missing+=(ca-certificates)
[ ${#missing[@]} = 0 ] || scripts/setup/install-packages.sh "${missing[@]}"
scripts/setup/install-helm.sh
scripts/setup/install-jaeger.sh
scripts/setup/install-traefik.sh

packages="${from_conda[*]} ${from_debian[*]}"
if grep -qsxF "$packages" "$place/packages"; then exit 0; fi
if ! command -v micromamba >/dev/null; then
    echo "$0: micromamba is missing, which gets Kubernetes from conda-forge: see https://mamba.readthedocs.io" >&2
    exit 1
fi
echo "unpacking into target/tools/kube: $packages"
rm -rf "$place"
micromamba create --yes --quiet --prefix "$place" --channel conda-forge "${from_conda[@]}" >/dev/null
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
download() { (cd "$work" && apt-get download -qq "${from_debian[@]}" 2>/dev/null); }
download || { scripts/as-root.sh apt-get update -qq && download; }
for package in "$work"/*.deb; do dpkg-deb -x "$package" "$place"; done
echo "$packages" >"$place/packages"
