#!/usr/bin/env bash
# Writes a container image without a container engine: scripts/release/image-archive.sh CONTEXT NAME:TAG FILE. `docker load`,
# `podman load`, `ctr images import` and `skopeo` read the file. The same files and the same SOURCE_DATE_EPOCH always result
# in the same archive. User, environment and entry point are those of scripts/release/Containerfile, or of the file in a fourth argument.
set -euo pipefail
context=$(realpath "$1") name=$2 archive=$(realpath "$3") containerfile=${4:-scripts/release/Containerfile}
cd "$(dirname "$0")/../.."
setting() { sed -n "s/^$1 //p" "$containerfile"; }
case $(uname -m) in
x86_64) architecture=amd64 ;;
aarch64) architecture=arm64 ;;
*) architecture=$(uname -m) ;;
esac
created=$(date --utc --date="@${SOURCE_DATE_EPOCH:?}" +%Y-%m-%dT%H:%M:%SZ)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# As FILE DIRECTORY NAME…: packs these names of a directory in a fixed order, with fixed times and owners.
pack() {
    tar --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -C "$2" -cf "$1" "${@:3}"
}

mkdir "$work/image"
pack "$work/image/layer.tar" "$context" .
layer=$(sha256sum "$work/image/layer.tar" | cut -d ' ' -f 1)
cat >"$work/config" <<EOF
{"architecture":"$architecture","os":"linux","created":"$created","config":{"User":"$(setting USER)","Env":["$(setting ENV)"],"Entrypoint":$(setting ENTRYPOINT)},"rootfs":{"type":"layers","diff_ids":["sha256:$layer"]},"history":[{"created":"$created","created_by":"scripts/release/image.sh"}]}
EOF
config=$(sha256sum "$work/config" | cut -d ' ' -f 1).json
mv "$work/config" "$work/image/$config"
printf '[{"Config":"%s","RepoTags":["%s"],"Layers":["layer.tar"]}]\n' "$config" "$name" >"$work/image/manifest.json"
chmod -R u=rwX,go=rX "$work/image"
pack "$archive" "$work/image" manifest.json "$config" layer.tar
