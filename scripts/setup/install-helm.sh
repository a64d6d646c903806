#!/usr/bin/env bash
# Builds the tools that check the chart into target/tools: helm, and the checker of Kubernetes objects in
# scripts/gate/chart-objects. Helm comes from conda-forge where micromamba exists, which takes seconds.
set -euo pipefail
cd "$(dirname "$0")/../.."
HELM=v3.19.5
tools=$PWD/target/tools
sources=$(cat scripts/gate/chart-objects/{main.go,go.mod} | sha256sum | cut -c1-16)
made="$tools/made-$HELM-$sources"
[ -e "$made" ] && exit 0

go=$(scripts/setup/go.sh)
# They run for seconds, so optimising them would take longer than it saves.
export GOFLAGS="-buildvcs=false '-gcflags=all=-N -l -dwarf=false' -ldflags=-w" GOBIN=$tools CGO_ENABLED=0
series=${HELM%.*}
rm -rf "$tools"/helm{,-package}
if command -v micromamba >/dev/null &&
    micromamba create --yes --quiet --prefix "$tools/helm-package" --channel conda-forge "kubernetes-helm=${series#v}" >/dev/null; then
    cp "$tools/helm-package/bin/helm" "$tools/helm"
else
    echo "building helm $HELM"
    "$go" install "helm.sh/helm/v3/cmd/helm@$HELM"
fi
(cd scripts/gate/chart-objects && "$go" build -o "$tools/objects" .)
rm -f "$tools"/made-*
touch "$made"
