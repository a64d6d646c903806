#!/usr/bin/env bash
# Builds Jaeger into target/tools for the test that reads traces. The files in scripts/setup/jaeger replace some of its own, so
# that only what its default configuration needs is built: it receives traces, stores them in memory and has the API, but
# no web pages.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=2.13.0
# Its Go module has a version of its own.
module=github.com/jaegertracing/jaeger@v1.76.0
checksum=h1:sWCOOF1dr+NL0PLil7mFo3BqqQL8k4WiM7aguFbc14g=
tools=$PWD/target/tools
if [ ! -x "$tools/jaeger-$version" ]; then
    go=$(scripts/setup/go.sh)
    echo "building Jaeger $version (takes some minutes, only once)"
    module=$("$go" mod download -json "$module")
    grep -qF "\"Sum\": \"$checksum\"" <<<"$module" || { echo "$0: Jaeger's module has another checksum" >&2; exit 1; }
    source=$tools/jaeger-source
    rm -rf "$source"
    mkdir -p "$tools"
    cp -r "$(sed -n 's/^\s*"Dir": "\(.*\)",\?$/\1/p' <<<"$module")" "$source"
    chmod -R u+w "$source"
    rm -r "$source"/{cmd/jaeger/internal/extension/jaegerstorage,internal/storage/v1/factory}
    cp -r scripts/setup/jaeger/. "$source"
    (cd "$source" && GOFLAGS=-buildvcs=false CGO_ENABLED=0 "$go" build -gcflags "all=-N -l -dwarf=false" -ldflags "-s -w" -o "$tools/jaeger-$version" ./cmd/jaeger)
    rm -r "$source"
fi
ln -sfn "jaeger-$version" "$tools/jaeger"
