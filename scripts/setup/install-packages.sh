#!/usr/bin/env bash
# Installs Debian packages for their programs alone: their services neither start now nor at the next boot.
set -eu
as_root=$(dirname "$0")/../as-root.sh
if ! command -v apt-get >/dev/null; then
    echo "missing tools: install the packages $* with your distribution's package manager" >&2
    exit 1
fi
echo "installing: $*"
policy=/usr/sbin/policy-rc.d
made_policy=
if [ ! -e "$policy" ]; then
    printf '#!/bin/sh\nexit 101\n' | "$as_root" tee "$policy" >/dev/null
    "$as_root" chmod 755 "$policy"
    made_policy=yes
fi
trap '[ -z "$made_policy" ] || "$as_root" rm -f "$policy"' EXIT
units() {
    find /lib/systemd/system /usr/lib/systemd/system -name '*.service' -o -name '*.socket' -o -name '*.timer' 2>/dev/null |
        sed 's|.*/||' | sort -u
}
before=$(units)
"$as_root" apt-get update -qq
"$as_root" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null
if command -v systemctl >/dev/null; then
    # Templates and units of systemd itself are not enabled by a package.
    for unit in $(comm -13 <(echo "$before") <(units) | grep -v -e @ -e '^systemd-'); do
        "$as_root" systemctl disable --quiet "$unit" 2>/dev/null || true
    done
fi
