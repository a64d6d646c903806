#!/usr/bin/env bash
# Creates the files that all later versions must be able to read: what the programs of one version store on disk.
#   scripts/stored-data/run.sh PROGRAMS FORMAT
# Runs the programs in the directory PROGRAMS, which write ledgers of this FORMAT, as a cluster with two hosts in
# separate network namespaces, once with each store. The cluster decides about real attacks, and the script uses every
# command that stores something, except those that need a wrong clock or an OpenID Connect provider. Afterwards, the
# fixtures have the files without keys and certificates, and the output of this version's `netguard-admin` as JSON.
# Needs root, and lz4, nginx, ipset, nmap and hping3. Takes five minutes. Run nothing beside it: on a busy machine, an
# alert can end between the listing and the stop.
set -euo pipefail
cd "$(dirname "$0")/../.."
here=$PWD/scripts
if [ -z "${STORED_DATA_INSIDE:-}" ]; then
    [ $# -eq 2 ] || { sed -n 3p "$0" >&2; exit 2; }
    for store in sled redb; do
        # All processes, mounts and networks end with this namespace.
        "$here/as-root.sh" unshare --net --uts --mount --pid --fork --kill-child --mount-proc \
            env STORED_DATA_INSIDE=yes "$here/stored-data/run.sh" "$(realpath "$1")" "$2" "$store"
    done
    exit
fi
programs=$1 store=$3
out=$PWD/lib/cluster/tests/fixtures/$2/$store
mkdir -p "$out"
export PATH="$programs:$PATH:/usr/sbin:/sbin"
for tool in lz4 nmap hping3 sshpass jq perl nginx ipset; do command -v "$tool" >/dev/null || { echo "missing: $tool" >&2; exit 1; }; done
release=$(netguard-coordinator --version | cut -d' ' -f2)
work=$(mktemp -d)
trap 'code=$?; [ $code -eq 0 ] && rm -rf "$work" || echo "the logs are in $work" >&2' EXIT
say() { echo "$(date +%T) $*" >&2; }

# The stored data must contain nothing of this machine's network, name and logs.
hostname released
mount -t tmpfs -o mode=755 tmpfs /var/log
install -m 644 /dev/null /var/log/syslog
install -D -m 644 /dev/null /var/log/nginx/access.log
echo "nameserver 10.77.0.1" >"$work/resolv.conf"
mount --bind "$work/resolv.conf" /etc/resolv.conf
echo 0123456789abcdef0123456789abcdef >"$work/machine-id"
mount --bind "$work/machine-id" /etc/machine-id

# Two hosts and the peers and attackers outside are connected to one bridge, which also has the addresses of the
# coordinators.
mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns
ip link set lo up
ip link add bridge0 type bridge forward_delay 0 mcast_snooping 0
for last in 1 11 12 13 14; do ip addr add "10.77.0.$last/24" dev bridge0; done
ip link set bridge0 up
member() { # NAME ADDRESS…
    ip netns add "$1"
    ip link add "port-$1" type veth peer name eth0 netns "$1"
    ip link set "port-$1" master bridge0 up
    ip -n "$1" link set lo up
    for address in "${@:2}"; do ip -n "$1" addr add "$address/24" dev eth0; done
    ip -n "$1" link set eth0 up
    ip -n "$1" route add default via 10.77.0.1
}
member host-1 10.77.0.21
member host-2 10.77.0.22
member outside 10.77.0.{50..55}
for number in 1 2 3 4; do member "attacker-$number" "10.77.0.10$number"; done

servers=10.77.0.11:7443,10.77.0.12:7443,10.77.0.13:7443
admin() { netguard-admin --server "$servers" --identity "$work/owner" "$@"; }
until_true() { # WHAT COMMAND…
    for _ in $(seq 600); do "${@:2}" >/dev/null 2>&1 && return; sleep 0.2; done
    echo "timed out after two minutes: $1" >&2; exit 1
}

declare -A pids
coordinator() { # NUMBER
    local address=10.77.0.1$1
    cat >"$work/coordinator-$1.yaml" <<EOT
data_dir: $work/coordinator-$1
listen: {agents: "$address:7443", peers: "$address:7444", health: "$address:9443"}
store: $store
audit: {heads_every: 10s}
# Events move to a segment after a thirtieth of this time.
history: {keep: 30m}
EOT
    netguard-coordinator run --config "$work/coordinator-$1.yaml" >>"$work/coordinator-$1.log" 2>&1 &
    pids[$1]=$!
}
places() { echo "--data-dir $work/coordinator-$1 --advertise-agents 10.77.0.1$1:7443 --advertise-peers 10.77.0.1$1:7444"; }
join() { # NUMBER
    local token
    token=$(admin -o json token create --role coordinator | jq -r .token)
    # shellcheck disable=SC2046
    netguard-coordinator join --server 10.77.0.11:7443 --token "$token" $(places "$1") >/dev/null
    coordinator "$1"
    admin coordinators add "$1" "10.77.0.1$1:7444" "10.77.0.1$1:7443" >/dev/null
}
stop() { kill "${pids[$1]}"; wait "${pids[$1]}" || true; }

say "three coordinators"
# shellcheck disable=SC2046
netguard-coordinator init --cluster released $(places 1) --admin-dir "$work/owner" >/dev/null
coordinator 1
until_true "the first coordinator leads" admin status
join 2
join 3

say "two hosts, and peers with long-lived connections to them"
logs=([1]=/var/log/nginx/access.log [2]=/var/log/syslog)
for number in 1 2; do
    for role in sensor responder; do
        token=$(admin -o json token create --role $role --name "host-$number" | jq -r .token)
        data=$work/host-$number-$role
        ip netns exec "host-$number" "netguard-$role" enroll --server 10.77.0.11:7443 --token "$token" --data-dir "$data" &>/dev/null
        {
            echo "coordinators: [$servers]"
            echo "data_dir: $data"
            [ $role = sensor ] && printf 'interfaces: [eth0]\nlogs: {discover: "off", files: [{path: %s}]}\n' "${logs[$number]}"
            [ $role = responder ] && printf 'backend: nftables\nrun_dir: %s\nknown_peer_after: 10s\n' "$data-run"
        } >"$data.yaml"
        ip netns exec "host-$number" "netguard-$role" run --config "$data.yaml" >"$data.log" 2>&1 &
        pids[$role-$number]=$!
    done
    for port in 22 80 7070; do ip netns exec "host-$number" perl "$here/stored-data/peers.pl" serve "$port" & done
done
for peer in {50..55}; do
    for host in 21 22; do
        ip netns exec outside perl "$here/stored-data/peers.pl" talk "10.77.0.$peer" "10.77.0.$host" 7070 &
    done
done
know_peers() { for host in 1 2; do ip netns exec "host-$host" curl -s 127.0.0.1:9445/metrics | grep -q '^netguard_responder_good_peers [6-9]'; done; }
until_true "both responders know their peers" know_peers

# Commands whose output changes all the time are left out.
listing() { # SERVER
    local query=(netguard-admin --server "$1" --identity "$work/owner" -o json)
    policies() {
        for version in $("${query[@]}" policy history | jq .versions[].version); do
            "${query[@]}" policy show --version "$version"
        done | jq -s '{versions: .}'
    }
    jq -n \
        --slurpfile blocklist <("${query[@]}" blocklist) \
        --slurpfile allowlist <("${query[@]}" allowlist list) \
        --slurpfile tokens <("${query[@]}" token list) \
        --slurpfile sensors <("${query[@]}" sensors) \
        --slurpfile responders <("${query[@]}" responders) \
        --slurpfile bouncers <("${query[@]}" bouncers list) \
        --slurpfile rollouts <("${query[@]}" rollouts) \
        --slurpfile policies <(policies) \
        --slurpfile people <("${query[@]}" people list) \
        --slurpfile api_tokens <("${query[@]}" api-tokens list) \
        --slurpfile admins <("${query[@]}" admins list) \
        --slurpfile content <("${query[@]}" content list) \
        --slurpfile detections <("${query[@]}" detections) \
        --slurpfile alerts <("${query[@]}" alerts list --all | jq '.alerts |= sort_by(.id)') \
        --slurpfile silences <("${query[@]}" alerts silences) \
        --slurpfile outputs <("${query[@]}" outputs list) \
        --slurpfile feeds <("${query[@]}" feeds list | jq '{feeds}') \
        --slurpfile honeytokens <("${query[@]}" honeytoken list) \
        --slurpfile channels <("${query[@]}" alerts channels | jq '{added: .channels | map(select(.added_by)) | sort_by(.name)}') \
        --slurpfile suspects <("${query[@]}" suspects | jq '{signs: [.suspects[].signs[]] | sort_by(.first_at_us, .kind)}') \
        --slurpfile audit <("${query[@]}" audit --last 100000) \
        '$ARGS.named | map_values(.[0])'
}
settled_listing() { # SERVER FILE
    local before now
    before=$(listing "$1")
    while now=$(listing "$1"); [ "$(jq .audit,.alerts <<<"$now")" != "$(jq .audit,.alerts <<<"$before")" ]; do before=$now; done
    # Write one row per line.
    jq -r 'to_entries | map("\(.key | tojson): " + if .value | type == "object" then
            "{\n" + (.value | to_entries | map("  \(.key | tojson): " + if .value | type == "array" then
                "[\n    \(.value | map(tojson) | join(",\n    "))\n  ]" else .value | tojson end) | join(",\n")) + "\n}"
            else .value | tojson end) | "{\n\(join(",\n"))\n}"' <<<"$now" >"$2"
}


decided() { admin -o json blocklist | jq -e --arg is "$1" '.decisions[] | select("\(.verb) \(.target) \(.simulated)" | startswith($is))'; }
attack() { # NUMBER DECISION TOOL…
    say "$2: ${*:3}"
    ip netns exec "attacker-$1" "${@:3}" >/dev/null 2>&1 &
    local tool=$!
    until_true "$2" decided "$2"
    kill "$tool" 2>/dev/null || true
}

attack 1 "block 10.77.0.101 true" nmap -sT -Pn -n 10.77.0.21
admin policy set kinds.port_scan.threshold=25 >/dev/null
admin policy apply "$here/stored-data/policy.yaml" >/dev/null
attack 2 "block 10.77.0.102 false" nmap -sT -Pn -n 10.77.0.21
attack 3 "throttle 10.77.0.103 false" nmap -sS -Pn -n 10.77.0.22
attack 4 "shield " hping3 -q -S --rand-source -p 80 -i u200 10.77.0.22

say "commands with which admins store something"
long='--ttl 365d'
admin policy set throttle_per_minute=40 >/dev/null
admin policy rollback >/dev/null
admin block 198.51.100.1 $long --reason 'seen in the mail log: "quoted", ümläut' >/dev/null
admin block 198.51.100.2 $long --throttle >/dev/null
admin block 2001:db8:1::/48 $long --reason 'spam network' >/dev/null
admin block 198.51.100.4 >/dev/null
admin block 198.51.100.5 --ttl 2s >/dev/null
admin unblock 198.51.100.4 --reason 'a mistake' >/dev/null
admin allowlist add 198.51.100.128/25 --reason 'our partner' >/dev/null
admin allowlist add 2001:db8:2::1 --ttl 365d --reason 'a notebook' >/dev/null
admin allowlist add 198.51.100.1 --ttl 1s >/dev/null
admin allowlist add 192.0.2.200 >/dev/null
admin allowlist remove 192.0.2.200 >/dev/null
admin block 198.51.100.129 >/dev/null 2>&1 && exit 1
printf '203.0.113.%s\n' {1..20} | admin import - --duration 365d --reason 'a list' --kind brute_force >/dev/null
printf '203.0.113.%s\n' 30 31 198.51.100.130 | admin import - --throttle >/dev/null || true
admin token create --role sensor --ttl 30d --name web-17 >/dev/null
admin token create --role responder --ttl 30d >/dev/null
admin token create --role responder --ttl 1s >/dev/null
admin token revoke "$(admin -o json token create --role coordinator | jq -r .id)" >/dev/null
admin bouncers add nginx-1 >/dev/null
admin bouncers add nginx-2 >/dev/null
admin bouncers add nginx-3 >/dev/null
admin bouncers delete nginx-2 >/dev/null
admin admins revoke alice --role admin:operator --reason 'notebook stolen' >/dev/null
for role in sensor responder; do
    token=$(admin -o json token create --role $role --name gone | jq -r .token)
    "netguard-$role" enroll --server 10.77.0.11:7443 --token "$token" --data-dir "$work/gone-$role" >/dev/null
    "netguard-$role" enroll --server 10.77.0.11:7443 --token "$token" --data-dir "$work/again-$role" >/dev/null 2>&1 && exit 1
    admin ${role}s revoke gone --reason 'sold' >/dev/null
done

say "blocks that are tried on canaries first"
state() { admin -o json rollouts | jq -e --arg state "$2" ".rollouts[] | select(.id == $1 and .state == \$state)"; }
admin block 192.88.99.0/24 $long --canary --reason 'holds everywhere' >/dev/null
until_true "the first rollout has reached all hosts" state 1 all
admin block 192.88.98.0/24 $long --canary --reason 'taken back' >/dev/null
admin rollouts revert 2 >/dev/null
admin block 10.77.0.48/29 $long --canary --reason 'stops good peers' >/dev/null
until_true "a block of known peers is reverted" state 3 reverted

say "a block that responders refuse to enforce"
admin policy set canary.enabled=false >/dev/null
admin block 10.77.0.48/29 $long --reason 'stops good peers' >/dev/null
tripped() { admin -o json status | jq -e '.breaker | length == 2'; }
until_true "the breakers of both responders have tripped" tripped
admin unblock 10.77.0.48/29 >/dev/null
admin breaker reset --reason 'that was a mistake' >/dev/null

# shellcheck source=scripts/stored-data/version-4.sh
. "$here/stored-data/version-4.sh"
# shellcheck source=scripts/stored-data/version-5.sh
. "$here/stored-data/version-5.sh"
# shellcheck source=scripts/stored-data/version-6.sh
. "$here/stored-data/version-6.sh"
# shellcheck source=scripts/stored-data/version-7.sh
. "$here/stored-data/version-7.sh"

admin config export "$work/fleet.yaml" 2>/dev/null
admin snapshot save "$work/fleet.backup" --with-history >/dev/null 2>&1

# One coordinator stops here. Its log begins with the first entry, and it has no snapshot.
say "coordinator 3 stops"
settled_listing 10.77.0.13:7443 "$out/node-3.json"
stop 3

say "a breaker that stays open"
admin block 10.77.0.48/29 $long --reason 'stops good peers again' >/dev/null
until_true "the breakers of both responders have tripped again" tripped

say "filling the log until there is a snapshot"
# The same request is sent again and again. This fills the log, but the request is applied only once. The body begins
# with gRPC's prefix, 00 and the length. The fields of the UnblockRequest follow: 1, an address, and 3, the id of the
# request.
printf '\x00\x00\x00\x00\x1f\x0a\x0b192.0.2.250\x1a\x10once-and-no-more' >"$work/unblock"
curl --no-progress-meter --http2 --parallel --output /dev/null --data-binary "@$work/unblock" \
    --cacert "$work/owner/ca.pem" --cert "$work/owner/cert.pem" --key "$work/owner/key.pem" \
    --header 'content-type: application/grpc' --header 'te: trailers' --connect-to ::10.77.0.11:7443 \
    'https://coordinator.netguard.internal:7443/netguard.v1.AdminService/Unblock?[1-5200]'
ls "$work"/coordinator-1/raft/snapshots/*.snapshot >/dev/null

# The store of this coordinator begins with the snapshot, and its log contains only later entries.
say "coordinator 4 joins"
join 4

say "changes after the snapshot"
until_true "the history has a segment" compgen -G "$work/coordinator-2/history/*.events"
admin policy set mode=simulate >/dev/null
admin block 198.51.100.77 $long --reason 'after the snapshot' >/dev/null
admin allowlist add 198.51.100.78 --reason 'after the snapshot' >/dev/null
admin bouncers add nginx-4 >/dev/null

for agent in {sensor,responder}-{1,2} relay console; do stop "$agent"; done
settled_listing 10.77.0.14:7443 "$out/node-4.json"
netguard-admin --server 10.77.0.12:7443 --identity "$work/owner" -o json events --last 1000 |
    jq -r '"\(.event_id) \(.event_type)"' >"$work/events.txt"
for number in 4 2 1; do stop "$number"; done

keep() { install -D -m 644 -t "$1/tests/fixtures/$release" "${@:2}"; } # CRATE FILE…
pack() { # NAME FOLDER FILE…
    tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 --format=ustar -C "$work/$2" -c "${@:3}" | lz4 -12 -q -f - "$out/$1.tar.lz4"
}
pack node-4 coordinator-4 node.json raft raft.begun
pack node-3 coordinator-3 node.json raft raft.begun evidence
if [ "$store" = sled ]; then
    install -D -m 644 -t "responder/tests/fixtures/$release" "$work"/host-1-responder/*-peers.json
    install -D -m 644 -t "sensor/tests/fixtures/$release" "$work"/host-1-sensor/{baselines-*,log-*}
    install -D -m 644 -t "coordinator/src/history/testdata/$release" "$work"/coordinator-2/history/* "$work/events.txt"
    store_files_of_version_5
    store_files_of_version_6
    store_files_of_version_7
fi
ls -l "$out" >&2
