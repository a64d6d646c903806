#!/usr/bin/env bash
# Runs one step of month.sh on a host: month-steps.sh STEP [ARGUMENT].
# shellcheck source=scripts/package-test/shell.sh
. /test/shell.sh

# Succeeds if the output of a command has a pattern. `fail` shows that output.
prints() {
    "${@:2}" >/shared/client.log 2>&1 || true
    [[ $(cat /shared/client.log) == *$1* ]]
}
shows() { eventually prints "$1" netguard status; }
has_rule() { [[ $(nft list table inet netguard | sed -n '/set block/,/^\t}/p') == *"$1"* ]]; }
# Each guesser has a network of its own, so that no block is widened.
guesser() { echo "198.18.$1.66"; }
install_package() { apt-get install ./target/package/netguard_1.1_*.deb >/dev/null; }
with_token() { paste_token "$1" "$(cat /shared/token)"; }
route() { ip route replace default via 10.2.0.25; }

prepare() {
    route
    install -D -m 600 /shared/signer.pub /root/.ssh/authorized_keys
}
token() { netguard-admin token create --role "$1" >/shared/token; }
purge() { apt-get purge netguard >/dev/null; }
link() {
    ip link set eth0 "$1"
    [ "$1" = down ] || route
}

counts() {
    shows "no problems*sensors *$1 of $1*responders *$1 of $1"
}
guess() {
    ip address add "$(guesser "$1")/32" dev fleet
    for attempt in $(seq 12); do
        systemd-run --quiet --collect curl --silent --insecure --max-time 40 --interface "$(guesser "$1")" \
            --user "user$1x$attempt:guess$attempt" imaps://10.2.0.5
    done
}
stops() {
    eventually has_rule "$(guesser "$1")"
    eventually netguard status
}

panic() {
    netguard panic
    shows 'netguard resume'
    if netguard status >/dev/null 2>&1 || prints 'already protected' netguard join; then fail "this host passes for protected"; fi
}
resume() { netguard resume; }
plant() { netguard-admin honeytoken create --kind login --place web-1:/root/.netrc --out /shared/netrc; }
use_honeytoken() {
    ip address add "$(guesser 99)/32" dev fleet
    timeout 10 ssh -b "$(guesser 99)" -o BatchMode=yes -o StrictHostKeyChecking=no \
        "$(grep -oP 'login \K\S+' /shared/netrc)@10.2.0.4" || true
}
resolve_alert() {
    shows 'the critical alert*honeytoken'
    if netguard-admin status --check >/dev/null; then fail "a critical alert is no problem"; fi
    netguard-admin alerts resolve --as real "$(grep -oP 'critical alert \K\d+(?= .honeytoken)' /shared/client.log)"
    shows 'the alert*compromised'
    netguard-admin alerts resolve --as real "$(grep -oP 'the alert \K\d+(?= .compromised)' /shared/client.log)"
}
decoy() {
    netguard-decoy enroll --server 10.2.0.1:7443 --token - </shared/token
    systemctl start netguard-decoy
    shows 'decoy *working'
    netguard stop
    if systemctl --quiet is-active netguard-decoy; then fail "the decoy still runs"; fi
}

replace() {
    shows 'web-1: sensor and responder*not connected'
    prints 'unknown on web-1' netguard-admin explain 10.2.0.66 || fail "a host that is gone counts as protected"
    netguard-admin hosts replace web-1 >/shared/token
}
reinstall() {
    install_package
    with_token 'join - --name web-1'
}

copy_disk() { tar -C /var/lib --exclude=socket -cf /shared/disk.tar netguard || [ $? = 1 ]; }
boot_copy() {
    install_package
    tar -C /var/lib -xf /shared/disk.tar
    systemd-id128 new >/run/other-id
    mount --bind /run/other-id /etc/machine-id
    systemctl start netguard-sensor netguard-responder
    shows 'netguard join*--new-host'
}
join_as_clone() { with_token 'join --new-host --name web-2'; }
leave() {
    run_documented 'netguard leave$'
    if prints netguard nft list tables; then fail "rules are left"; fi
}

move() {
    ip address flush dev eth0
    ip address add 10.2.0.13/24 dev eth0
    route
    shows 'no leader in contact*unknown'
    run_documented 'join --address'
    shows '3 of 3 live'
}

recover() {
    shows 'no leader in contact*unknown'
    if prints 'no relay' netguard status; then fail "a running relay is called missing"; fi
    run_documented 'netguard recover$' >/dev/null
    shows 'second, third: sensor and responder not connected'
}
rejoin() { run_documented 'join --coordinator -$' 's|$| </shared/token|'; }

save() {
    eventually compgen -G '/var/lib/netguard/coordinator/backups/*.backup'
    netguard-admin snapshot save --with-history /shared/netguard.backup
}
lift() {
    prints 'reason*refused logins' netguard explain "$(guesser "$1")" || fail "the reason is unknown here"
    netguard unblock "$(guesser "$1")"
    if has_rule "$(guesser "$1")"; then fail "the block is not lifted"; fi
    netguard unblock "$(guesser "$1")" --undo
}
restore() {
    install_package
    cd /shared
    run_documented 'netguard restore' >/dev/null
    shows 'third: sensor and responder not connected'
    prints 'join --coordinator - --name second' netguard hosts replace second || fail "a lost coordinator returns as an ordinary host"
    for name in second third; do netguard-admin hosts remove $name; done
    eventually netguard-admin alerts test email
    eventually prints 10.2.0.66 netguard-admin events 10.2.0.66 --since 1d
    mkdir fleet
    printf '%s\n' 'allowlist: [{ prefix: 192.0.2.77, reason: office }]' 'labels: { web-1: { role: web } }' \
        'policy: { mode: enforce, groups: { web: { labels: { role: web }, application: on } } }' >fleet/fleet.yaml
}
is_as_declared() { netguard-admin config diff --prune /shared/fleet/fleet.yaml; }

"$@"
