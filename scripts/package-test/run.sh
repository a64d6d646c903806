#!/usr/bin/env bash
# Installs the package on two hosts, and runs every command of docs/install-debian.md there: scripts/package-test/run.sh
# [debug|release]. A third host has sshd and web servers, which are attacked. Each host is a Debian with its own systemd,
# and virtual networks connect them. Needs root, the Debian packages ansible-core, debootstrap, iproute2 and systemd-container, and a
# Debian mirror (DEBIAN_MIRROR). The Debian system is kept for the next run in target/package/debian (or DEBIAN_ROOT) and
# is not modified. The network and the firewall of this machine are not changed.
# Five more hosts form the fleet of the README, and go through its first month.
# NETGUARD_LAB_BIN names a directory with programs that are built already, and further
# arguments select some of the stages first_day, role_by_role, single_host, operations and upgrade.
set -euo pipefail
cd "$(dirname "$0")/../.."
profile=${1:-debug}
out=$PWD/target/package
base=${DEBIAN_ROOT:-$out/debian}
shared=$out/shared
packages=(nftables openssh-server nginx libnginx-mod-http-lua apache2 rsyslog)
# The hosts reach no mirror, so they already have what the package recommends.
packages+=(libloc-database dovecot-imapd)
# For Ansible.
packages+=(python3 python3-apt xz-utils)
for tool in debootstrap systemd-nspawn ip ansible-playbook; do
    command -v "$tool" >/dev/null || { echo "scripts/package-test/run.sh: $tool is missing" >&2; exit 1; }
done
rm -rf "$shared"
mkdir -p "$shared"
scripts/setup/debian-root.sh "$base" bookworm "${packages[@]}"
# Only the tests that need them start these.
systemctl --quiet --root="$base" disable nginx apache2 apache-htcacheclean rsyslog dovecot
# Two versions, to test an upgrade.
scripts/release/package.sh "$profile" 1.0
scripts/release/package.sh "$profile" 1.1
# A signed release for install.sh. In its package, all programs are links to one, as in the rpm.
NETGUARD_LAB_BIN=${NETGUARD_LAB_BIN:-target/$profile} NETGUARD_PACKAGE_DIR=$shared/release NETGUARD_QUICK_PACKAGES=1 scripts/release/package.sh static 1.1
ssh-keygen -q -t ed25519 -N '' -f "$shared/signer"
echo "netguard $(cat "$shared/signer.pub")" >"$shared/keys"
RELEASE_KEY='' RELEASE_KEY_FILE=$shared/signer RELEASE_KEYS=$shared/keys scripts/release/sign.sh "$shared/release"
cp install.sh "$shared"

# Prints the commands in the code blocks of a page, one per line and without comments.
commands() {
    awk '/^```/ { fence = fence == "" ? $0 : ""; next } fence == "```" || (fence == "```console" && sub(/^\$ /, ""))' "$1" |
        sed -e ':more; /\\$/ { N; s/ *\\\n */ /; b more }' -e 's/ *#.*//' -e '/^$/d'
}
for page in install-debian fleet reference/debian; do commands docs/$page.md; done >"$shared/commands"
for page in recovery reference/{hosts,outputs,console}; do commands docs/$page.md | grep '^sudo '; done >>"$shared/commands"
commands README.md | grep '^sudo ' >>"$shared/commands"
# The packages above were built in the same way as by this command.
echo 'make package' >"$shared/executed"

# shellcheck source=scripts/package-test/hosts.sh
. scripts/package-test/hosts.sh
start() {
    boot "$1" "$out/boot-$1.log" --directory="$base" --volatile=overlay --bind-ro="$out:/checkout/target/package" \
        --bind-ro="$PWD/scripts/package-test:/test" --bind="$shared:/shared"
}
# shellcheck source=scripts/package-test/month.sh
. scripts/package-test/month.sh

# Starts these hosts in one network with another one, and sets `hosts` and `outside`.
start_network() {
    local name
    hosts=()
    start outside
    outside=$leader
    printf '%s\n' 'link add fleet up type bridge' 'address add 10.2.0.25/24 dev fleet' | nsenter --target "$outside" --net ip -batch -
    for name in "$@"; do
        start "$name"
        hosts+=("$leader")
        nsenter --target "$outside" --net ip link add name "$name" up master fleet type veth peer name eth0 netns "$leader"
        printf '%s\n' "address add 10.2.0.${#hosts[@]}/24 dev eth0" 'link set eth0 up' | nsenter --target "$leader" --net ip -batch -
    done
}

first_day() {
    local host
    start_network first second third web-1 mail-1 web-2
    on "$outside" first-day.sh mail-server
    on "${hosts[0]}" first-day.sh init
    for host in "${hosts[@]:1:2}"; do on "$host" first-day.sh coordinator; done
    for host in "${hosts[@]:3:2}"; do on "$host" first-day.sh host; done
    on "$outside" first-day.sh guess
    for host in "${hosts[@]:0:5}"; do on "$host" first-day.sh blocked; done
    on "${hosts[2]}" first-day.sh reported
    first_month "$outside" "${hosts[@]}"
}

role_by_role() {
    start c1
    c1=$leader
    start c2
    c2=$leader
    nsenter --target "$c1" --net ip link add eth0 type veth peer name eth0 netns "$c2"
    nsenter --target "$c1" --net ip address add 10.0.0.1/24 dev eth0
    nsenter --target "$c2" --net ip address add 10.0.0.2/24 dev eth0
    for host in "$c1" "$c2"; do nsenter --target "$host" --net ip link set eth0 up; done

    on "$c1" fleet.sh
    # This is a service of the host, because it continues until the end of the tests.
    nsenter --target "$c2" --all systemd-run --quiet --unit=client bash /test/client.sh
    on "$c1" login.sh
    on "$c2" join.sh
    on "$c1" life.sh
}

single_host() {
    start web
    on "$leader" ordinary.sh
}

operations() {
    start_network a b c d
    nsenter --target "$outside" --net python3 -B scripts/package-test/operations.py "${hosts[@]}"
}

upgrade() {
    NETGUARD_LAB_BIN=$(scripts/setup/released.sh 0.5.0) NETGUARD_PACKAGE_DIR=$out NETGUARD_QUICK_PACKAGES=1 \
        target/released/0.5.0/source/scripts/release/package.sh static
    start_network a b c d
    nsenter --target "$outside" --net python3 -B scripts/package-test/upgrade.py "${hosts[@]}"
}

stages=(first_day role_by_role single_host operations upgrade)
[ $# -le 1 ] || stages=("${@:2}")
for stage in "${stages[@]}"; do
    "$stage"
    stop
done
[ $# -le 1 ] || exit 0
# loadtest/tests/fleet runs the commands that `netguard` passes on to a coordinator.
if sort -u "$shared/commands" | grep -vP '^sudo netguard (?!init|join|leave|restore|recover)' | grep -vxFf "$shared/executed"; then
    echo "FAILED: these commands of the documentation were not run" >&2
    exit 1
fi
echo "== all checks passed, and all commands of the documentation were run"
