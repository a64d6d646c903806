#!/usr/bin/env bash
# Builds an OpenID Connect provider into target/tools/console: the example server of the certified library zitadel/oidc. It has a
# login page and a test user. `netguard-lab console` starts it on loopback, in a network namespace of its own.
set -euo pipefail
cd "$(dirname "$0")/../.."
OIDC=v3.55.1
place=$PWD/target/tools/console
mkdir -p "$place"
if [ ! -x "$place/oidc-$OIDC" ]; then
    go=$(scripts/setup/go.sh)
    echo "building the OpenID Connect provider $OIDC"
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    GOBIN=$work GOFLAGS=-buildvcs=false CGO_ENABLED=0 "$go" install "github.com/zitadel/oidc/v3/example/server@$OIDC"
    install -m 755 "$work/server" "$place/oidc-$OIDC"
fi
ln -sfn "oidc-$OIDC" "$place/oidc"
