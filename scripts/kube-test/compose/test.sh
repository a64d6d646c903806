# shellcheck shell=bash
# Follows docs/install-container.md, with containerd in the place of Docker.
source scripts/kube-test/compose/host.sh
grep -qF "$here/node.sh" /proc/1/cmdline || fail "run this with scripts/kube-test/run.sh compose"
export CONTAINERD_NAMESPACE=k8s.io

service=$(docker-compose --file compose.yaml config --format json | jq --exit-status .services.host)
say "docker-compose accepts compose.yaml"
setting() { jq --raw-output "$1" <<<"$service"; }
image=$(setting .image)
mapfile -t capabilities < <(setting '"--cap-add=CAP_" + .cap_add[]')
mapfile -t health_check < <(setting '.healthcheck.test[1:][]')

# run_container [COMMAND]: runs the service until it ends.
run_container() {
    # The default seccomp profile depends on the capabilities.
    ctr containers create --seccomp "${capabilities[@]}" "$image" compose
    ctr containers info --spec compose | jq --argjson service "$service" --arg command "${1:-}" --arg host "$host" \
        --arg network /run/netns/compose-host --from-file "$here/compose/spec.jq" >"$host/spec.json"
    ctr containers delete compose
    ctr run --rm --config "$host/spec.json" compose >>"$work/compose.log" 2>&1
}
in_container() { ctr tasks exec --exec-id "$SRANDOM" compose "$@" </dev/null; }
admin() { in_container netguard "$@"; }
up() {
    run_container &
    container=$!
    eventually "the container is healthy" in_container "${health_check[@]}"
}
stop() { ctr tasks kill compose && wait "$container"; }
clean_up() {
    set +e
    stop
    ctr containers delete compose
    ctr images unmount --rm "$host/image"
    remove_host
}
is_blocked() { not request "$attacker" 2>/dev/null && request "$customer"; }

trap 'clean_up &>/dev/null' EXIT
mkdir -p "$host/image"
setting '.volumes[].source' | while read -r source; do mkdir -p "$host/$source"; done
ctr images mount --rw "$image" "$host/image" >/dev/null
create_networks
start_shop
eventually "nginx answers at the published port" request "$customer"

up
eventually "the console answers on the host" within host curl --silent --fail http://127.0.0.1:7445/ui/sign-in
eventually "the sensor has found the log of the container by itself" prints "^logs .*containers/" admin status
check "decisions are enforced from now on" admin enforce
for item in {a..f}; do
    request "$attacker" "/item/$item?id=1%27%20UNION%20SELECT%20password%20FROM%20users--" &>/dev/null || break
done
eventually "injections over HTTPS lead to a block" prints "$attacker.*enforced.*web_sqli" admin blocklist
eventually "only the attacker gets no answer" is_blocked
eventually "doctor checks the firewall, and finds no fault" prints "this host's firewall" admin doctor

check "the container stops without an error" stop
check "the block outlasts it" is_blocked
printf '%s\n' 'ebpf: "on"' 'decoys: [ftp]' >"$host/etc/netguard/netguard.yaml"
# The reference says to add this capability for the eBPF program.
service=$(jq '.cap_add += ["BPF"]' <<<"$service")
capabilities+=(--cap-add=CAP_BPF)
up
check "the next container has the decision" prints "$attacker" admin blocklist
eventually "it reads the host's settings, and may load the eBPF program" prints 'nftables\+ebpf' admin responders
greets() { within host timeout 5 bash -c 'head -n 1 </dev/tcp/127.0.0.1/21'; }
eventually "a decoy answers on a low port" prints ^220 greets

stop
run_container "responder uninstall"
check "uninstalling removes the table" not grep netguard <<<"$(within host nft list tables)"
check "and the block" request "$attacker"
