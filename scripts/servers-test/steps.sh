#!/usr/bin/env bash
# Runs one step on a server: steps.sh SERVER FUNCTION [ARGUMENT…]. Its server.sh may replace these functions.
# shellcheck source=scripts/package-test/shell.sh
. /package-test/shell.sh
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
# Debian's package ssl-cert has made them.
export certificate=/etc/ssl/certs/ssl-cert-snakeoil.pem key=/etc/ssl/private/ssl-cert-snakeoil.key

fail() {
    echo "FAILED: $*"
    netguard status || true
    netguard services || true
    journalctl --no-pager --quiet --lines 30 --unit 'netguard*'
    exit 1
} >&2

add_user() {
    useradd --create-home --shell /bin/bash --password "$(openssl passwd -6 secret)" ann
    install -D -m 644 /shared/key.pub /home/ann/.ssh/authorized_keys
}

install_package() { apt-get install --no-install-recommends ./netguard_*.deb; }

start_netguard() {
    install_package >/dev/null
    systemctl enable --quiet --now netguard
}

install_netguard() {
    start_netguard
    wait_for_netguard
    netguard policy apply --mode enforce >/dev/null
}

prints() { [[ $("${@:2}") =~ $1 ]]; }

wait_for_netguard() {
    eventually prints '1 of 1 connected, 1 effective' netguard status
    eventually prints /tcp netguard services
    eventually prints 'nftables' netguard responders
}

# Another firewall, such as fail2ban's, must not be what has stopped an attacker.
check_blocks() {
    local decisions source
    decisions=$(netguard export)
    while read -r source _; do
        [[ $decisions == *"${source/%::7/::}"* ]] || fail "NetGuard has not blocked $source"
    done </shared/stopped
}

# Prints the remedy that `services` has for a port, if `status` has it too.
remedy_for() {
    local remedy
    remedy=$(netguard services -o json |
        jq -er --argjson port "$1" '.services[] | select(.state == "unprotected" and (.ports | index($port))) | .remedy') &&
        [[ $(netguard status) == *"$remedy"* ]] && echo "$remedy"
}

apply_remedies() {
    local service port text
    while read -r service port _; do
        eventually remedy_for "$port"
        echo "$service $(remedy_for "$port")"
    done </shared/passed >/shared/remedies
    netguard services
    while read -r service text; do remedy "$service" "$text" </dev/null; done < <(sort -u /shared/remedies)
    after_remedies
    wait_for_netguard
}

after_remedies() { :; }
check_more() { :; }
test_services() { netguard services --test --site shop.example; }

check_services() {
    test_services || fail "services --test"
    eventually prints 'no problems' netguard status
    netguard services
}

# shellcheck source=/dev/null
. "/test/$1/server.sh"
"${@:2}"
