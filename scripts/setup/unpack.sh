#!/usr/bin/env bash
# Unpacks sets of Debian's packages into target/tools/SET, without installing them: scripts/setup/unpack.sh SET…
set -euo pipefail
cd "$(dirname "$0")/../.."
declare -A packages_of=(
    # These cannot be installed beside ufw.
    [persistent]="netfilter-persistent iptables-persistent ipset-persistent"
    # Its installation would contact CrowdSec's servers.
    [crowdsec]="crowdsec libsqlite3-0"
    # Each coordinator of each test would read an installed database.
    [locations]="libloc-database"
    # rsyslog and syslog-ng exclude each other, and so do Postfix and Exim.
    [log-senders]="rsyslog libestr0 libfastjson4 liblognorm5 syslog-ng-core libivykis0 libnet1 libpcre3 libwrap0 libnsl2
        libtirpc3 python3-fluent-logger python3-msgpack"
    [mail-servers]="postfix exim4-daemon-light dovecot-core dovecot-imapd dovecot-pop3d libdb5.3 libevent-2.1-7
        libgnutls-dane0 libicu72 libidn12 liblua5.4-0 libnsl2 libsasl2-2 libsodium23 libtirpc3 libunbound8 libunwind8 libwrap0"
)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
download() { (cd "$work" && xargs apt-get download -qq <<<"$1"); }
for set in "$@"; do
    packages=${packages_of[$set]:?"there is no such set"}
    place=target/tools/$set
    [ ! -e "$place/complete" ] || continue
    if ! command -v apt-get >/dev/null; then
        echo "scripts/setup/unpack.sh: apt-get is missing, which downloads Debian's $packages" >&2
        exit 1
    fi
    download "$packages" 2>/dev/null || { scripts/as-root.sh apt-get update -qq && download "$packages"; }
    mkdir -p "$place"
    for package in "$work"/*.deb; do dpkg-deb -x "$package" "$place"; done
    rm "$work"/*.deb
    # Debian's Exim is set-user-ID, which no program in a build directory should be.
    chmod -R ug-s "$place"
    touch "$place/complete"
done
