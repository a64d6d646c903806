# The commands that version 6 of the ledger added, and the files that came with it. scripts/stored-data/run.sh reads this
# file while its cluster runs.
# shellcheck shell=bash disable=SC2154,SC2034,SC2317

say "blocks of some ports, hosts, expected peers, and access rules"
admin block 198.51.100.60 --ports web --ttl 365d --reason 'only websites' >/dev/null
admin block 198.51.100.61 --ports 2222 --ttl 365d >/dev/null
admin bouncers add nginx-5 --ports web >/dev/null
admin forget 198.51.100.4 >/dev/null
admin hosts label host-1 role=web >/dev/null
admin hosts label host-1 --coordinator 1 >/dev/null
admin hosts replace host-2 >/dev/null
admin hosts remove gone >/dev/null
admin suspects expect 203.0.113.9:7000 --reason 'licence server' >/dev/null
printf '%s\n' 203.0.113.120 203.0.113.121 |
    admin feeds add dated - --allow-reserved --lifetime-days 300 --except 203.0.113.121 >/dev/null
echo 192.0.2.0/28 | admin feeds add office - --allow-reserved --action list >/dev/null
until_true "a rule names a list" admin policy set 'access.staff={ports: [7070], only: [office], mode: enforce}'
until_true "the rule is withheld" grep -q staff "$work/host-1-responder/withheld-rules"
until_true "a block is lifted on one host" \
    ip netns exec host-1 netguard-responder unblock 198.51.100.60 --data-dir "$work/host-1-responder"
scans_others() {
    ip netns exec host-1 nmap -sT -Pn -n -p 1-200 10.77.0.{50..55}
    listed '.hosts != []' suspects
}
until_true "a host shows a sign" scans_others

# Stores the files that are not the ledger's, after the cluster has stopped.
store_files_of_version_6() {
    keep admin "$work/fleet.yaml"
    keep responder "$work"/host-1-responder/{local.json,withheld-rules}
    keep lib/client "$work/host-1-responder/identity/machine"
    install -m 644 "$(grep -rl ^NGI2 "$work/host-1-sensor/content")" "lib/intel/tests/fixtures/$release/dated-set"

    say "a backup, and a recovery from it"
    mkdir -p lib/cluster/tests/backups
    perl "$here/stored-data/without-keys.pl" <"$work/fleet.backup" >"lib/cluster/tests/backups/$release.backup"
    netguard-coordinator recover --from "$work/fleet.backup" --data-dir "$work/recovered" \
        --advertise-agents 10.77.0.11:7443 --advertise-peers 10.77.0.11:7444 >/dev/null
    keep coordinator "$work/coordinator-1/channels" "$work"/recovered/{channels.restored,replaced.json}

    say "a block that stops nothing"
    mount -t tmpfs -o mode=755 tmpfs /srv
    echo 'daemon off; pid /srv/nginx.pid; events {} http { server { listen 8081; } }' >/srv/nginx.conf
    ip netns exec outside nginx -c /srv/nginx.conf &
    ip netns exec outside netguard run --enforce --backend memory --data-dir /srv/leaky >"$work/leaky.log" 2>&1 &
    is_ineffective() {
        ip netns exec attacker-2 curl -s '10.77.0.50:8081/[a-h]/.env' 10.77.0.50:8081
        [ -e /srv/leaky/coordinator/ineffective-blocks.json ]
    }
    until_true "a blocked attacker gets answers" is_ineffective
    keep coordinator /srv/leaky/coordinator/ineffective-blocks.json
}
