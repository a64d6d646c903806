#!/usr/bin/env bash
# Installs Debian's Chromium and ChromeDriver, and unpacks axe-core, which checks the accessibility of pages, into target/tools/console.
# `netguard-lab console` starts them on loopback, in a network namespace of its own.
set -euo pipefail
cd "$(dirname "$0")/../.."
AXE=4.14.1
place=$PWD/target/tools/console
mkdir -p "$place"
missing=()
command -v chromium >/dev/null || missing+=(chromium fonts-liberation)
[ -d /usr/share/fonts/opentype/inter ] || missing+=(fonts-inter)
command -v chromedriver >/dev/null || missing+=(chromium-driver)
[ -s "$place/axe-$AXE.js" ] || command -v npm >/dev/null || missing+=(npm)
if [ ${#missing[@]} -gt 0 ]; then scripts/setup/install-packages.sh "${missing[@]}"; fi
if [ ! -s "$place/axe-$AXE.js" ]; then
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    (cd "$work" && npm pack --silent "axe-core@$AXE" >/dev/null && tar -xzf axe-core-*.tgz)
    install -m 644 "$work/package/axe.min.js" "$place/axe-$AXE.js"
fi
ln -sfn "axe-$AXE.js" "$place/axe.js"
