# The commands that version 7 of the ledger added, and the files that came with it. scripts/stored-data/run.sh reads this
# file while its cluster runs.
# shellcheck shell=bash disable=SC2154,SC2034,SC2317

say "strictness, imports for some ports, added channels, and the owner of a sign"
admin policy set strictness=strict kinds.brute_force.min_ttl_seconds=900 >/dev/null
printf '203.0.113.%s\n' 70 71 | admin import - --ports mail --duration 365d --reason 'only mail' >/dev/null
token=$(admin -o json api-tokens create channels --person carol --role owner | jq -r .token)
add_channel() { curl -fsS -o /dev/null --oauth2-bearer "$token" -X PUT "$console/api/v1/channels/$1" --json "$2"; }
add_channel tickets '{"to": "webhook", "address": "http://127.0.0.1:8080/200", "severity": "notice"}'
add_channel mail '{"to": "email", "address": "smtps://mail.example", "recipients": ["ops@example.org"],
    "from": "netguard@example.org", "user": "ops", "secret": "example"}'
add_channel former '{"to": "slack", "address": "https://hooks.example/former"}'
admin alerts remove-channel former >/dev/null
has_channels() { jq -e '.added | keys == ["mail", "tickets"]' "$work/relay/channels/known.json"; }
until_true "the relay has stored the channels" has_channels
until_true "they get alerts" listed '.waiting == []' alerts channels
names_owner() {
    ip netns exec host-1 nmap -sT -Pn -n -p 1-200 10.77.0.{50..55}
    listed 'any(.suspects[].signs[]; .owner != "")' suspects
}
until_true "a sign names its owner" names_owner

# Stores the files that are not the ledger's, after the cluster has stopped.
store_files_of_version_7() {
    keep sensor "$work/host-1-sensor/services.json"
    keep responder "$work/host-1-responder/access"
    keep lib/client "$work/host-1-responder/identity/coordinators"
    install -D -m 644 -t "relay/tests/fixtures/$release/channels" "$work"/relay/channels/*

    say "a jail of fail2ban as a rule pack"
    mkdir -p /srv/fail2ban/filter.d
    touch /srv/a.log
    printf '%s\n' '[old]' 'enabled = true' 'filter = old' 'logpath = /srv/a.log' >/srv/fail2ban/jail.conf
    printf '%s\n' '[Definition]' 'failregex = refused <HOST>$' >/srv/fail2ban/filter.d/old.conf
    netguard migrate fail2ban --from /srv/fail2ban --out /srv/packs >/dev/null
    install -D -m 644 -t "lib/fail2ban/tests/fixtures/$release/fail2ban-old" /srv/packs/fail2ban-old/*

    say "a single host that becomes the first of a fleet, with a decoy whose port is taken"
    mkdir /srv/netguard
    printf '%s\n' 'never_block: [192.0.2.7]' 'decoys: ["telnet:2323", "ssh:22"]' 'logs.proxies: [10.77.0.55]' \
        'forward_auth: {}' 'alerts: [{to: webhook, url: "http://10.77.0.1:8080/200"}]' >/srv/netguard.yaml
    (cd / && exec ip netns exec host-2 netguard run --backend iptables --config /srv/netguard.yaml --data-dir /srv/netguard) \
        >"$work/single.log" 2>&1 &
    single() { ip netns exec host-2 netguard "$@" --data-dir /srv/netguard; }
    until_true "the single host runs" single block 198.51.100.1 --ttl 1d
    single init >/dev/null
    until_true "its decoy has noted the port" grep -q 22 /srv/netguard/decoy/held-ports
    keep decoy /srv/netguard/decoy/held-ports
    keep responder /srv/netguard/responder/schedule
    keep standalone /srv/netguard/host.json
    install -D -m 644 -t "standalone/tests/fixtures/$release/applied" /srv/netguard/applied/*
}
