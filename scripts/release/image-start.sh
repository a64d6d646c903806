#!/usr/bin/env bash
# Starts a cluster with one host from the files of an image, which scripts/release/image.sh has prepared, in a separate
# network namespace. The coordinator, the relay and the console run as an unprivileged user, the sensor and the responder each with the one
# capability that the chart gives them. Prints how long each program takes until it is ready, and fails if that is
# longer than 30 s.
set -euo pipefail
if [ "${2:-}" != inside ]; then
    cd "$(dirname "$0")/../.."
    exec scripts/as-root.sh unshare --net --mount --pid --fork --kill-child "$PWD/scripts/release/image-start.sh" "$1" inside
fi
# The programs write to a copy in memory, which disappears with this mount namespace.
root=$(mktemp -d)
mount -t tmpfs tmpfs "$root"
trap 'umount --lazy "$root"; rmdir "$root"' EXIT
cp -a "$1/." "$root"
mkdir -p "$root"/{proc,dev,tmp}
mount -t proc proc "$root/proc"
touch "$root"/dev/{null,urandom}
for device in null urandom; do mount --bind "/dev/$device" "$root/dev/$device"; done
chmod 777 "$root"/var/lib/netguard
ip link set lo up

export PATH=/usr/bin:/usr/sbin:/sbin:/bin
bounding=$(capsh --print | sed -n 's/^Bounding set *=//p')
program() { if [ -e "$root/usr/bin/$1" ]; then echo "/usr/bin/$1"; else echo "/usr/sbin/$1"; fi; }
# as USER CAPABILITY PROGRAM ARGUMENT…: runs a program like the chart's pods do, with no other capability and no way
# to gain one.
as() {
    local user=$1 drop
    drop=$(tr ',' '\n' <<<"$bounding" | grep -vx "$2" | paste -sd,)
    capsh --chroot="$root" --drop="$drop" --no-new-privs --gid="$user" --uid="$user" --shell="$(program "$3")" -- "${@:4}"
}
ready() {
    local name=$1 port=$2 limit=$3 started
    started=$(date +%s%N)
    "${@:4}" >"$root/tmp/$name.log" 2>&1 &
    until (exec 3<>"/dev/tcp/127.0.0.1/$port" && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3 && grep -q ' 200 ' <&3) 2>/dev/null; do
        if [ $(($(date +%s%N) - started)) -gt 30000000000 ]; then
            cat "$root/tmp/$name.log" >&2
            echo "$name is not ready within 30 s" >&2
            exit 1
        fi
        sleep 0.01
    done
    echo "$name is ready after $((($(date +%s%N) - started) / 1000000)) ms (target: $limit ms on an idle machine)"
}
# The programs look for the certificate authorities at this path.
(cd "$root" && setpriv --reuid 65532 --regid 65532 --clear-groups grep -q 'BEGIN CERTIFICATE' etc/ssl/certs/ca-certificates.crt) ||
    { echo "the user of the image cannot read the public certificate authorities" >&2; exit 1; }
state=/var/lib/netguard
as 65532 none netguard-coordinator init --cluster image --data-dir $state/coordinator --admin-dir $state/admin \
    --advertise-agents 127.0.0.1:7443 --advertise-peers 127.0.0.1:7444 >/dev/null
ready coordinator 9443 2000 as 65532 none netguard-coordinator run --data-dir $state/coordinator
admin() { as 65532 none netguard-admin --server 127.0.0.1:7443 --identity $state/admin "$@"; }
for role in sensor responder decoy relay console; do
    token=$(admin -o json token create --role $role | sed -n 's/.*"token": *"\([^"]*\)".*/\1/p')
    case $role in sensor | responder) user=0 ;; *) user=65532 ;; esac
    NETGUARD_TOKEN=$token as $user none netguard-$role enroll --server 127.0.0.1:7443 --data-dir $state/$role
done
ready sensor 9444 500 as 0 cap_net_raw netguard-sensor run --interface lo --coordinator 127.0.0.1:7443
ready responder 9445 500 as 0 cap_net_admin netguard-responder run --coordinator 127.0.0.1:7443 --backend nftables
ready decoy 9447 500 as 65532 none netguard-decoy run --coordinator 127.0.0.1:7443 --decoys ftp:2121
[[ $(timeout 10 head -n 1 </dev/tcp/127.0.0.1/2121) == 220* ]] || { echo "the decoy's worker does not greet" >&2; exit 1; }
ready relay 9449 500 as 65532 none netguard-relay run --coordinator 127.0.0.1:7443
ready console 9448 500 as 65532 none netguard-console run --coordinator 127.0.0.1:7443
admin block 203.0.113.7 --ttl 1m >/dev/null
for _ in $(seq 100); do
    rules=$(as 0 cap_net_admin nft list table inet netguard)
    [[ $rules == *203.0.113.7* ]] && break
    sleep 0.05
done
[[ $rules == *203.0.113.7* ]] || { echo "the kernel's rules do not contain the block" >&2; exit 1; }
echo "the image's nft has added a block to the kernel's rules"
