# The commands that version 5 of the ledger added, and the files that came with it. scripts/stored-data/run.sh reads this
# file while its cluster runs.
# shellcheck shell=bash disable=SC2154,SC2034,SC2317

say "feeds, honeytokens, pauses, models and tokens for several hosts"
admin policy set canary.enabled=false >/dev/null
printf '%s\n' 203.0.113.90 203.0.113.96/30 2001:db8:9::1 bad.example http://worse.example/a |
    admin feeds add listed - --allow-reserved --action block >/dev/null
admin feeds add away http://10.77.0.1:9/list --allow-private >/dev/null || true
admin feeds disable away >/dev/null
for kind in login key; do admin honeytoken create --kind $kind --place "host-1:/srv/$kind" --endpoint http://10.77.0.1:8081 >/dev/null; done
admin honeytoken revoke "$(admin -o json honeytoken list | jq -r '.honeytokens[0].id')" >/dev/null
admin models off >/dev/null
admin models on >/dev/null
token=$(admin -o json token create --role sensor --uses 5 --ttl 30d | jq -r .token)
netguard-sensor enroll --token "$token" --id counted --data-dir "$work/counted" >/dev/null

say "a decoy, and a session at it"
start decoy <<<'decoys: {listen: ["ssh:2222"], spare_ports: [2323]}'
admin allowlist add 10.77.0.104 >/dev/null
until_true "the decoy opens a spare port" admin decoys open decoy-1 telnet 2323
log_in() {
    ip netns exec attacker-4 sshpass -p "guess$RANDOM" ssh -p 2222 -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null root@10.77.0.1 uname -a
}
until_true "the decoy accepts a password" log_in
stop decoy
netguard-decoy learn --data-dir "$work/decoy" "$work"/decoy/records/* >/dev/null
ip netns exec host-2 perl "$here/stored-data/peers.pl" serve 143 &
reads_mail() {
    ip netns exec attacker-4 curl -s -m 0.2 --http0.9 10.77.0.22:143 || true
    echo "$(date '+%b %e %T') host-2 dovecot: imap-login: Login: user=<info>, method=PLAIN, rip=10.77.0.104, lip=10.77.0.22" >>/var/log/syslog
    grep -q 10.77.0.104 "$work/host-2-sensor/standing.json"
}
until_true "a sensor has stored an accepted login" reads_mail
admin capture stop host-2 --reason 'a new disk' >/dev/null

# Stores the files that are not the ledger's, after the cluster has stopped.
store_files_of_version_5() {
    local data=$work/host-1-sensor
    keep decoy "$work"/decoy/{secret,sources,learned}
    install -D -m 644 -t "decoy/tests/fixtures/$release/records" "$work"/decoy/records/*
    keep relay "$work/relay/installation"
    keep responder "$work/host-1-responder/decisions"
    keep sensor "$data/content.json" "$work/host-2-sensor/standing.json"
    install -D -m 644 "$(grep -rl ^NGI1 "$data/content" | xargs grep -l bad.example)" "lib/intel/tests/fixtures/$release/set"

    say "evidence that no coordinator takes"
    ip netns exec host-1 netguard-sensor run --config "$data.yaml" >"$data.log" 2>&1 &
    pids[alone]=$!
    has_spooled() { ip netns exec attacker-4 nmap -sT -Pn -n -p 1-30 10.77.0.21 && compgen -G "$data/spool/*"; }
    until_true "the sensor has spooled" has_spooled
    stop alone
    keep lib/evidence "$data"/spool/*

    say "samples and a model, from made-up flows"
    jq -nc 'range(12000) | {ts: (1790000000 + . / 2), uid: "C\(.)", "id.orig_h": "10.1.0.\(. % 10 + 1)", "id.orig_p": (20000 + .),
        "id.resp_h": "10.2.0.\(. * . % 7 + 1)", "id.resp_p": 443, proto: "tcp", duration: 0.2, conn_state: "SF", history: "ShADadFf",
        orig_bytes: (200 + . * . % 911), resp_bytes: (900 + . * . % 7919), orig_pkts: 8, resp_pkts: 9}' >"$work/conn.log"
    netguard-sensor --read "$work/conn.log" --samples "$work/samples" >/dev/null
    netguard-coordinator train --short --samples "$work/samples" --out "$work/model" >/dev/null
    cat "$work"/samples/*.samples >"$work/all.samples"
    keep lib/learn "$work/model" "$work/all.samples"
}
