#!/usr/bin/env bash
# Checks the Helm chart: lints and renders it with every values file, checks each object against the Kubernetes types
# and Pod Security, checks that invalid values are refused, and compares k8s/ with the rendered chart. `--bless`
# writes k8s/ again. loadtest/tests/chart.rs tests that the programs accept the arguments in k8s/.
set -euo pipefail
cd "$(dirname "$0")/../.."
tools=$PWD/target/tools
chart=helm/netguard
render() { "$tools/helm" template netguard "$chart" --namespace netguard-system --kube-version 1.34.0 "$@"; }
fail() { echo "$*" >&2; exit 1; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

for values in "$chart"/values.yaml "$chart"/values-*.yaml "$chart"/ci/*.yaml; do
    echo "$values"
    "$tools/helm" lint "$chart" --strict --quiet --namespace netguard-system --kube-version 1.34.0 --values "$values"
    render --values "$values" >"$work/all.yaml"
    "$tools/objects" <"$work/all.yaml"
done
[ -z "$(find "$chart" -type l)" ] || fail "the chart contains a symbolic link, about which Helm warns at each command"
grep -qF "image: netguard.invalid/netguard:$(sed -n 's/^appVersion: //p' "$chart/Chart.yaml")" compose.yaml ||
    fail "compose.yaml names another version than the chart"

# Each value needs a comment, unless the section that contains it has one.
awk '/^ *#/ { has_comment = 1 }
    /^ *[A-Za-z]+:/ {
        depth = match($0, /[^ ]/)
        documented[depth] = has_comment || documented[depth - 2]
        has_comment = 0
        if (!documented[depth] && /: ./) { print FILENAME ": this value has no comment: " $0; failed = 1 }
    }
    END { exit failed }' "$chart/values.yaml" >&2

while read -r invalid; do
    if render --set "$invalid" >/dev/null 2>&1; then
        echo "the chart accepts the invalid values $invalid" >&2
        exit 1
    fi
done <<'EOT'
coordinator.replicas=2
coordinator.replica=3
clusterName=Prod
policy.mode=observe
policy.mode=enforce,fleet.file=allowlist:
policy.trusted.fronts={10.0.8.0/24}
policy.trusted.fronts={10.0.8.0/24},fleet.file=allowlist:
coordinator.external.address=join.example.org:7443
coordinator.external.enabled=true,coordinator.external.address=join.example.org
coordinator.external.enabled=true,coordinator.external.type=NodePort,coordinator.external.loadBalancerSourceRanges={10.0.0.0/8}
responder.forwardAuth.queriesFrom={0.0.0.0/0}
sensor.affinity.nodeSelector.zone=a
console.env.TZ=UTC
relay.extraVolumeMounts[0].name=company
sensor.interfaces={}
neverBlock={office}
geoip.files={location.db}
feeds.sources[0].url=https://lists.example/a
feeds.caKey=ca.crt
agents.metricsAddress=
console.ingress.enabled=true
console.publicUrl=https://netguard.example.org,console.httpRoute.parentRefs[0].name=public
console.publicUrl=netguard.example.org
console.trustedProxies={0.0.0.0/0}
coordinator.config.telemetry.log=debug
sensor.config.interfaces={eth0}
console.autoscaling.maxReplicas=1
responder.ebpf=always
agents.cleanup=yes
bouncers.enabled=true,bouncers.certManager.enabled=true
EOT

# No default takes a port of the nodes, or names an image that a stranger could publish.
render --set decoy.enabled=true >"$work/new.yaml"
if grep -E 'LoadBalancer|[pP]ort: 22$' "$work/new.yaml"; then fail "a default can take the SSH port of nodes"; fi
if grep ' image: ' "$work/new.yaml" | grep -vF ' netguard.invalid/'; then fail "a default pulls an image"; fi

render --values "$chart/ci/openshift.yaml" --set openShift=null --api-versions security.openshift.io/v1 >"$work/openshift.yaml"
if grep 65532 "$work/openshift.yaml"; then fail "OpenShift refuses pods with these ids"; fi
[ "$(grep -c 'port: 5353$' "$work/openshift.yaml")" = "$(grep -c 'port: 53$' "$work/openshift.yaml")" ] ||
    fail "a NetworkPolicy does not allow the DNS port of OpenShift"

render --set agents.cleanup=now --show-only templates/agents/cleanup.yaml | tee "$work/cleanup.yaml" | "$tools/objects"

# Without Helm, these files must also create both namespaces.
plain=(--set createNamespace=true --skip-tests)
render "${plain[@]}" >"$work/netguard.yaml"
render "${plain[@]}" --values "$chart/values-ha.yaml" >"$work/netguard-ha.yaml"
render "${plain[@]}" --values "$chart/ci/everything.yaml" >"$work/everything.yaml"
if grep -q netguard-cleanup "$work/netguard.yaml"; then fail "kubectl apply would run the hook that removes the agents"; fi
for file in k8s/{netguard,netguard-ha,cleanup}.yaml "$chart/ci/golden/everything.yaml"; do
    if [ "${1:-}" = --bless ]; then
        mkdir -p "$(dirname "$file")"
        cp "$work/$(basename "$file")" "$file"
    elif ! diff -u "$file" "$work/$(basename "$file")"; then
        echo "$file differs from the rendered chart: run scripts/gate/chart.sh --bless, and check the difference" >&2
        exit 1
    fi
done
echo "the chart and k8s/ are fine"
