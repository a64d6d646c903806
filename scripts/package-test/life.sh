#!/usr/bin/env bash
# Tests the first host from the arrival of the second coordinator until the package is purged.
. /test/shell.sh
roles=(netguard-coordinator netguard-sensor netguard-responder netguard-decoy netguard-relay netguard-console)
identities() { find /var/lib/netguard -name '*.pem' -print0 | sort -z | xargs -0 sha256sum; }

say "the second coordinator is added"
run_documented 'coordinators add'
both() { [[ $(admin status) == *'2 of 2 live'* ]]; }
eventually both

say "systemd restarts a process that hangs"
kill -STOP "$(systemctl show -P MainPID netguard-sensor)"
restarted() { [ "$(systemctl show -P NRestarts netguard-sensor)" -gt 0 ]; }
eventually restarted
eventually systemctl is-active netguard-sensor

say "a host whose certificates have expired enrols again"
run_documented 'rm -r'
token=$(run_documented 'token create --role sensor')
paste_token 'enroll .*--id web-1$' "$token"
run_documented 'systemctl restart'
back() { [[ $(admin sensors) =~ web-1\ .*connected\ to ]]; }
eventually back

say "an upgrade keeps state, settings and rules"
before=$(identities)
echo '# mine' >>/etc/netguard/sensor.yaml
run_documented 'apt install'
[ "$(dpkg-query -f '${Version}' -W netguard)" = 1.1 ] || fail "the newer of the two packages is not installed"
blocked || fail "the upgrade has removed the rule"
[ "$before" = "$(identities)" ] || fail "the upgrade has changed the identities"
grep -q '# mine' /etc/netguard/sensor.yaml || fail "the upgrade has changed the settings"
for unit in "${roles[@]}"; do eventually systemctl is-active --quiet "$unit"; done
eventually admin explain 203.0.113.7

say "a cluster is recovered from one disk, by the user of the service"
# The other coordinator is still alive, so `recover` needs --force.
run_documented 'coordinator recover$' 's/$/ --force/'
run_documented 'issue-admin'
eventually admin explain 203.0.113.7
connected() { [[ $(admin responders) == *'connected to'* ]]; }
eventually connected
blocked || fail "the recovery has removed the rule"

say "the sets that saved rules refer to are created at boot"
mkdir -p /etc/iptables
echo '-A INPUT -m set --match-set netguard-block4 src -j DROP' >/etc/iptables/rules.v4
systemctl list-dependencies --plain multi-user.target | grep netguard-sets >/dev/null || fail "netguard-sets does not start at boot"
systemctl start netguard-sets
created() { journalctl -u netguard-sets --output cat | grep 'created netguard-block4'; }
eventually created

say "removing the package removes the rules and keeps the state"
dpkg -r netguard
if grep '^-A' /etc/iptables/rules.v4; then fail "a saved rule still refers to a removed set, so that no saved rule can be loaded"; fi
rm -r /etc/iptables
if blocked; then fail "removing the package has not removed the rules"; fi
[ -e /var/lib/netguard/responder/identity/key.pem ] || fail "removing the package has removed the identity"
grep -q '# mine' /etc/netguard/sensor.yaml || fail "removing the package has changed the settings"

say "a single host without a cluster"
run_documented 'apt install'
netguard leave --force
run_documented 'enable --now netguard$'
run_documented journalctl 's/-fu/-u/'
netguard-admin --identity /var/lib/netguard/standalone/admin status
eventually session_kept
rm /shared/port
echo 'decoys: [telnet]' >>/etc/netguard/netguard.yaml
systemctl restart netguard
decoy_greets 23

say "purge leaves only the backups, and the sensor's account, for which logs may have ACLs"
install -D /etc/hostname /var/lib/netguard/standalone/coordinator/backups/daily.backup
dpkg -P netguard
cmp /etc/hostname /var/backups/netguard/standalone/coordinator/backups/daily.backup || fail "the purge has deleted a backup"
rm -r /var/backups/netguard
# The admin has created this directory, and its files are the admin's data.
compgen -G '/srv/netguard/events/*/*.parquet' >/dev/null || fail "the purge has removed the Parquet files"
rm -r /srv/netguard
getent group netguard-sensor >/dev/null || fail "the number of the sensor's group is free"
left=$(
    find / -xdev \( -path /proc -o -path /sys -o -path /checkout -o -path /var/log/journal \) -prune -o \
        -iname '*netguard*' -print
    grep netguard /etc/passwd /etc/group | grep -v netguard-sensor || true
    nft list ruleset
)
[ -z "$left" ] || fail "left after the purge: $left"
