#!/usr/bin/env bash
# Runs the profile `monitoring` of compose.yaml without Docker: scripts/tests/monitoring-test.sh NETGUARD. Prometheus and Jaeger get its commands
# and files, in namespaces of their own, and every query of the dashboards is sent to Prometheus. Grafana itself is not run.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ $$ = 1 ] || exec unshare --net --pid --fork --kill-child --mount-proc "$0" "$@"
PATH=$PWD/target/tools/kube/bin:$PWD/target/tools:$PATH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
fail() { tail -n 5 "$work"/*.log; echo "FAILED: $1"; exit 1; } >&2
eventually() { until "${@:2}" &>/dev/null; do ((SECONDS < 180)) || fail "$1"; sleep 0.5; done; }
get() { curl --silent --fail --noproxy '*' "$@"; }
results() { get 127.0.0.1:9090/api/v1/query --data-urlencode "query=$1" | jq --exit-status ".data.result | length ${2:-}"; }

services=$(GRAFANA_PASSWORD='' docker-compose --profile monitoring config --format json | jq .services)
[ "$(docker-compose config --services)" = host ] || fail "more than NetGuard starts without the profile"
# Replaces the paths in the containers with those of their sources.
mounts=$(jq --raw-output '.prometheus.volumes[] | select(.type == "bind") | "s|\(.target)|\(.source)|"' <<<"$services")
arguments() { jq --raw-output ".$1[]" <<<"$services" | sed -e "s|/etc/netguard-monitoring|$work|" -e 's/\$\$/$/g'; }
for name in prometheus jaeger; do sed "$mounts" "packaging/monitoring/$name.yaml" >"$work/$name.yaml"; done

mapfile -t entrypoint < <(arguments grafana.entrypoint)
! GF_SECURITY_ADMIN_PASSWORD='' "${entrypoint[@]}" true 2>"$work/grafana.log" || fail "Grafana starts without a password"
GF_SECURITY_ADMIN_PASSWORD=$SRANDOM "${entrypoint[@]}" true || fail "Grafana does not start with a password"

ip link set lo up
ip link add eth0 up type veth peer name other
ip link set other up
ip address add 192.0.2.1/24 dev eth0
for name in prometheus jaeger; do
    mapfile -t command < <(arguments $name.command)
    [ $name = jaeger ] || command+=("--storage.tsdb.path=$work/series")
    $name "${command[@]}" &>"$work/$name.log" &
done
eventually "Jaeger does not answer" get 127.0.0.1:16686/api/services
NETGUARD_OTLP_ENDPOINT=http://127.0.0.1:4317 "$1" run --enforce --interface eth0 --data-dir "$work/data" &>"$work/netguard.log" &
eventually "NetGuard does not block" "$1" admin --server 127.0.0.1:7443 --identity "$work/data/admin" block 203.0.113.7
eventually "Prometheus does not reach all programs" results 'sum_over_time(up[5m]) >= 2' '== 4'
has_traces() { get 127.0.0.1:16686/api/services | grep netguard; }
eventually "Jaeger gets no traces" has_traces
! ss -Hltn | grep -vE ' (127\.0\.0\.1|\[::1\]):' || fail "a port is not on loopback"

all=0 filled=0
while read -r query; do
    count=$(results "$query") || fail "Prometheus refuses $query"
    all=$((all + 1)) filled=$((filled + (count > 0)))
    ((count > 0)) || echo "no data on a quiet single host: $query"
done < <(jq --raw-output '.. | .expr? // empty | gsub("\\$(cluster|instance)"; ".*")' packaging/dashboards/*.json)
((filled * 2 > all)) || fail "only $filled of $all queries have data"
echo "Prometheus answered all $all queries, $filled with data; Jaeger has traces; all ports are on loopback"
