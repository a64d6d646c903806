#!/usr/bin/env bash
# Tests the chart on a real Kubernetes control plane: etcd, API server, controllers and scheduler run here in a
# separate network namespace, built from the Go modules of Kubernetes. The nodes are simulated: their pods count as
# running, but no container runs. Instead, scripts/kube/pod.sh does the work of a kubelet and starts the programs as
# described by the object of each pod, with its command, arguments, environment, mounted configuration, and the tokens
# that the API server creates for this pod.
# All helm and kubectl commands are taken from README.md and docs/. The test fails if it does not run one of them.
# In the end, the chart and the programs of 0.1.0 are installed and upgraded: its cluster has to enable consoles first.
# Not tested, because it needs real nodes: pulling images, probes, and NetworkPolicies.
set -euo pipefail
cd "$(dirname "$0")/.."
KUBERNETES=1.36.8
tools=$PWD/target/tools
export earlier_release=0.1.0 released=${2:-}
if [ "${1:-}" != inside ]; then
    scripts/install-helm.sh
    missing=()
    command -v etcd >/dev/null || missing+=(etcd-server)
    command -v jq >/dev/null || missing+=(jq)
    command -v nft >/dev/null || missing+=(nftables)
    command -v curl >/dev/null || missing+=(curl)
    command -v openssl >/dev/null || missing+=(openssl)
    if [ ${#missing[@]} -gt 0 ]; then
        scripts/as-root.sh apt-get update -qq
        scripts/as-root.sh env RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive \
            apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
    fi
    export GOFLAGS=-buildvcs=false GOBIN=$tools CGO_ENABLED=0
    version=k8s.io/component-base/version
    if [ ! -x "$tools/plane-$KUBERNETES" ]; then
        go=$(scripts/go.sh)
        echo "building the control plane of Kubernetes $KUBERNETES (takes some minutes, only once)"
        (cd scripts/kube/plane && "$go" build -o "$tools/plane-$KUBERNETES" -ldflags "-s -w -X $version.gitVersion=v$KUBERNETES \
            -X $version.gitMajor=1 -X $version.gitMinor=$(cut -d. -f2 <<<$KUBERNETES)" .)
    fi
    cargo build --locked --workspace --bins
    # The chart is beside the programs that are built from the history.
    released=$(env -u NETGUARD_RELEASED scripts/released.sh $earlier_release)
    exec scripts/as-root.sh unshare --net --mount --pid --fork --kill-child --mount-proc \
        "$PWD/scripts/kube-test.sh" inside "$released"
fi

started=$SECONDS
say() { echo "[$((SECONDS - started)) s] $*"; }
fail() {
    echo "kube-test: $*" >&2
    exit 1
}
# Keeps the logs if the test has failed.
finish() {
    local status=$? command=$BASH_COMMAND
    if [ $status != 0 ]; then
        tail -n 15 "$work"/*.log >&2
        rm -rf target/kube-test
        mkdir -p target/kube-test
        cp "$work"/*.log target/kube-test
        echo "kube-test: failed at: $command; all logs are in target/kube-test" >&2
    fi
    umount --lazy "$work"
    rmdir "$work"
}
# until_ok SECONDS WHAT COMMAND…: repeats a command until it succeeds, and then prints WHAT.
until_ok() {
    local deadline=$((SECONDS + $1)) what=$2
    shift 2
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || { "$@" || true; fail "timed out: $what"; }
        sleep 0.3
    done
    say "$what"
}
work=$(mktemp -d)
mount -t tmpfs tmpfs "$work"
trap finish EXIT
export work tools KUBECONFIG=$work/kubeconfig
ip link set lo up
ip link add eth0 type veth peer name other
ip link set eth0 up
ln -s "$tools/plane-$KUBERNETES" "$work/plane"
pod() { scripts/kube/pod.sh "$@"; }
kubectl() {
    # Some commands need the kubelet of the node, which simulated nodes do not have.
    case $1 in
        # kubectl exec -n NAMESPACE POD -- COMMAND…
        exec) pod exec "$3" "$4" "${@:6}" ;;
        # kubectl port-forward -n NAMESPACE SERVICE PORT: all pods share this network, so the port can be reached already.
        port-forward) [ "$("$work/plane" kubectl get -n "$3" "$4" -o jsonpath='{.spec.ports[0].port}')" = "$5" ] ;;
        *) "$work/plane" kubectl "$@" ;;
    esac
}
helm() { "$tools/helm" "$@"; }

# The commands on the pages for users, each as `PAGE: COMMAND` on one line.
perl -0777 -ne 's/ *\\\n */ /g; print "$ARGV: $1\n" while /(?:^ *|`)((?:helm|kubectl) [^\s`]+ [^`\n]+)/mg' \
    README.md docs/*.md >"$work/documented"
# run_documented PAGE BEGINNING ARGUMENT…: runs the page's command with this beginning, and adds the arguments.
run_documented() {
    local command
    command=$(grep -m 1 -F "$1: $2" "$work/documented") || fail "$1 has no command that begins with: $2"
    command=${command#*: }
    echo "$command" >>"$work/executed"
    eval "$command" '"${@:3}"' >>"$work/helm.log" 2>&1 || fail "$command"
}

# The control plane.
openssl genrsa -out "$work/accounts.key" 2048 2>/dev/null
token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >"$work/tokens"
cat >"$KUBECONFIG" <<EOT
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: $work/certificates/apiserver.crt}}]
users: [{name: admin, user: {token: $token}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
EOT
# Some clusters, such as those of GKE, allow these classes only in namespaces with a quota for them.
cat >"$work/admission.yaml" <<EOT
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - name: ResourceQuota
    configuration:
      apiVersion: apiserver.config.k8s.io/v1
      kind: ResourceQuotaConfiguration
      limitedResources:
        - resource: pods
          matchScopes:
            - {scopeName: PriorityClass, operator: In, values: [system-node-critical, system-cluster-critical]}
EOT
etcd --data-dir "$work/etcd" --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \
    --listen-peer-urls http://127.0.0.1:2380 >"$work/etcd.log" 2>&1 &
"$work/plane" kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir "$work/certificates" --bind-address 127.0.0.1 \
    --advertise-address 127.0.0.1 --secure-port 6443 --authorization-mode Node,RBAC --token-auth-file "$work/tokens" \
    --service-account-issuer https://kubernetes.default.svc --service-account-key-file "$work/accounts.key" \
    --service-account-signing-key-file "$work/accounts.key" --service-cluster-ip-range 10.96.0.0/16 \
    --admission-control-config-file "$work/admission.yaml" --endpoint-reconciler-type none >"$work/apiserver.log" 2>&1 &
until_ok 120 "the API server is ready" kubectl get --raw /readyz
"$work/plane" kube-controller-manager --kubeconfig "$KUBECONFIG" --service-account-private-key-file "$work/accounts.key" \
    --root-ca-file "$work/certificates/apiserver.crt" --use-service-account-credentials --leader-elect=false \
    --cert-dir "$work/controllers" --bind-address 127.0.0.1 --node-monitor-grace-period 1h >"$work/controllers.log" 2>&1 &
"$work/plane" kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --cert-dir "$work/scheduler" \
    --bind-address 127.0.0.1 >"$work/scheduler.log" 2>&1 &
"$work/plane" nodes 5 >"$work/nodes.log" 2>&1 &
# The test loses some of these volumes, and does not reuse any.
for number in {0..15}; do
    cat <<EOT
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume-$number}
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  hostPath: {path: $work/volume-$number}
EOT
done | kubectl apply -f - >/dev/null
until_ok 60 "the nodes are ready" kubectl wait --for condition=Ready node/worker-4 --timeout 1s
# A kubelet adds this label.
kubectl label nodes --all kubernetes.io/os=linux >/dev/null

# These names replace the cluster's DNS. Each coordinator has its own address.
system=netguard-system agents=netguard-agents
{
    cat /etc/hosts
    for number in 0 1 2 3 4; do echo "127.0.1.$((number + 1)) netguard-$number.netguard-peers.$system.svc"; done
    echo "127.0.1.1 netguard.$system.svc"
} >"$work/hosts"
mount --bind "$work/hosts" /etc/hosts
# service_at NUMBER: directs the Service to this coordinator. Kubernetes would use all coordinators that are ready.
service_at() {
    sed "s/^[0-9.]* netguard.$system.svc$/127.0.1.$(($1 + 1)) netguard.$system.svc/" "$work/hosts" >"$work/hosts.new"
    cat "$work/hosts.new" >"$work/hosts"
}

critical='{"spec": {"priorityClassName": "system-node-critical"}}'
service_account() { kubectl get serviceaccount default; }
until_ok 30 "pods can be created" service_account
if refused=$(kubectl run refused --image none --overrides "$critical" 2>&1) || [[ $refused != *"insufficient quota"* ]]; then
    fail "this cluster does not limit priority classes: $refused"
fi

page=docs/install-kubernetes.md
ready=(--wait --timeout 3m)
run_documented $page "helm show values"
run_documented $page "kubectl get servicecidrs"
say "helm install"
run_documented $page "helm install" "${ready[@]}"
run_documented $page "kubectl label"
say "installed: $(kubectl get pods -A --no-headers | wc -l) pods on 5 nodes"

stopping() { [ -n "$(kubectl get pod -n "$1" "$2" -o jsonpath='{.metadata.deletionTimestamp}')" ]; }
scheduled() { [ -n "$(kubectl get pod -n "$1" "$2" -o jsonpath='{.spec.nodeName}')" ]; }
admin() { pod exec $system "${target_pod:-netguard-0}" netguard-admin "$@"; }
voters() { [ "$(admin -o json cluster status | jq '[.coordinators[] | select(.membership == "voter")] | length')" = "$1" ]; }
# Prints the pods of both agents on one node.
on_worker() { kubectl get pods -n $agents --field-selector spec.nodeName=worker-0 -o name | cut -d/ -f2; }
both() { [ "$(on_worker | wc -l)" = 2 ]; }
connected() { [[ $(admin "$1") == *worker-0*"connected to"* ]]; }
run_agents() {
    local name
    until_ok 30 "worker-0 has pods for both agents" both
    for name in $(on_worker); do pod run $agents "$name"; done
    until_ok 60 "its sensor is enrolled by its service account" connected sensors
    until_ok 60 "its responder is enrolled by its service account" connected responders
}
run_all() {
    local number
    for number in 0 1 2; do pod run $system netguard-$number; done
    until_ok 90 "three coordinators form a cluster" voters 3
    run_agents
}
run_all
admin block 203.0.113.7 --ttl 1h --reason "kept over everything that follows" >/dev/null
kernel() { [[ $(nft list ruleset) == *203.0.113.7* ]]; }
until_ok 30 "a block is in the kernel" kernel
kept() { [[ $(admin blocklist) == *203.0.113.7* ]]; }
mode() { admin policy show | grep -qx "mode: $1"; }
mode simulate || fail "the mode of a new cluster is not simulate"
for command in status blocklist "policy apply --mode enforce"; do
    run_documented $page "kubectl exec -n $system netguard-0 -- netguard-admin $command"
done
mode enforce || fail "the command has not set the mode"
say "kubectl exec: simulated nodes have no kubelet, so netguard-admin ran with the pod's environment, and has set the mode"

run_documented $page "helm test" &
background=$!
until_ok 60 "the chart's test has a pod" scheduled $system netguard-test
pod once $system netguard-test >/dev/null || fail "the chart's test has failed"
wait $background || fail "helm test has failed"
say "the chart's test passes: it was enrolled by its service account, and the cluster has answered"

two_consoles() {
    mapfile -t consoles < <(kubectl get pods -n $system -l app.kubernetes.io/component=console -o name | cut -d/ -f2)
    [ ${#consoles[@]} = 2 ]
}
until_ok 30 "there are two consoles" two_consoles
pod run $system "${consoles[0]}"
run_documented $page "kubectl exec -n $system netguard-0 -- netguard-admin people add"
link=$(tail -n 1 "$work/helm.log")
run_documented $page "kubectl port-forward"
# The console made its own certificate.
welcomes() { [[ $(curl --silent --insecure "https://localhost:7445$link") == *"Welcome, "* ]]; }
until_ok 60 "a console is enrolled by its service account, and knows the person with the link" welcomes
pod stop $system "${consoles[0]}"

helm upgrade netguard helm/netguard --namespace $system --reuse-values "${ready[@]}" --set coordinator.replicas=5 \
    --set console.ingress.enabled=true,console.publicUrl=https://netguard.example.org \
    --set-json 'relay.outputs=[{"to": "webhook", "url": "http://127.0.0.1:9"}]' >"$work/helm.log" 2>&1 ||
    fail "helm upgrade has failed"
for number in 3 4; do pod run $system netguard-$number; done
until_ok 90 "scaled to five coordinators" voters 5
pod run $system netguard-relay-0
relay_sends() { [ "$(admin -o json outputs | jq -r .relay)" = netguard-relay-0 ]; }
until_ok 60 "a relay is enrolled by its service account, and sends" relay_sends
pod stop $system netguard-relay-0

# An ingress controller sends requests for the public name to any of the consoles. They have different ports here.
until_ok 30 "two consoles have the new configuration" two_consoles
pod run $system "${consoles[0]}"
NETGUARD_CONSOLE_LISTEN=0.0.0.0:8445 NETGUARD_CONSOLE_METRICS=0.0.0.0:8448 pod run $system "${consoles[1]}"
public=https://$(kubectl get ingress -n $system netguard-console -o jsonpath='{.spec.rules[0].host}')
# request PORT PATH OPTION…
request() { curl --silent --insecure --connect-to "::localhost:$1" "${@:3}" "$public$2"; }
shows_account() { [[ $(request "$1" /ui/account --header "Cookie: $session") == *alice* ]]; }
until_ok 60 "the first console answers at its public name" request 7445 /ui/sign-in --fail
until_ok 60 "the second console answers at its public name" request 8445 /ui/sign-in --fail
session=$(request 7445 "$link" --header "Origin: $public" --data "password=correct+horse+battery&repeated=correct+horse+battery" \
    --output /dev/null --dump-header - | sed -n 's/^set-cookie: \(__Host-netguard=[^;]*\).*/\1/Ip')
shows_account 7445 || fail "nobody can sign in at the first console"
shows_account 8445 || fail "who signed in at the first console is not signed in at the second one"
say "a person who signs in at one console is signed in at both"
for name in "${consoles[@]}"; do pod stop $system "$name"; done
kubectl scale statefulset -n $system netguard --replicas 3 >/dev/null
for number in 4 3; do pod stop $system netguard-$number; done
until_ok 60 "scaled to three again" voters 3
kept || fail "the block is lost"

# A volume is lost together with its pod. The cluster repairs this without any command.
number_of() { admin -o json cluster status | jq ".coordinators[] | select(.peer_address | startswith(\"$1.\")) | .id"; }
has_new_number() { [ "$(number_of "$1")" -gt "$2" ] && voters 3; }
# lose POD: deletes the volume and the pod of a coordinator, and waits until a new coordinator has replaced it.
lose() {
    local before
    before=$(number_of "$1")
    pod kill $system "$1"
    kubectl delete pvc -n $system "data-$1" --wait=false >/dev/null
    kubectl delete pod -n $system "$1" --grace-period 0 --force >/dev/null 2>&1
    until_ok 60 "the volume of $1 is lost; it has a new pod" scheduled $system "$1"
    pod run $system "$1"
    until_ok 120 "the new pod has replaced coordinator $before" has_new_number "$1" "$before"
    kept || fail "the block is lost"
}
lose netguard-2
# If this ConfigMap is missing, the first pod must not create a second cluster.
kubectl delete configmap -n $system netguard-ca >/dev/null
target_pod=netguard-1
service_at 1
lose netguard-0
unset target_pod
service_at 0
kept || fail "there is a second cluster"

# Two of three volumes are lost at the same time, so that one disk is left.
target_pod=netguard-2
service_at 2
before=$(number_of netguard-2)
for name in netguard-0 netguard-1; do
    pod kill $system $name
    kubectl delete pvc -n $system "data-$name" --wait=false >/dev/null
    kubectl delete pod -n $system $name --grace-period 0 --force >/dev/null 2>&1
done
for name in netguard-0 netguard-1; do
    until_ok 60 "the volume of $name is lost too; it has a new pod" scheduled $system $name
    pod run $system $name
done
run_documented $page "kubectl exec -n $system netguard-2 -- netguard-coordinator recover"
run_documented $page "kubectl delete pod" &
background=$!
until_ok 60 "netguard-2 stops" stopping $system netguard-2
pod stop $system netguard-2
wait $background || fail "kubectl delete pod has failed"
until_ok 60 "it has a new pod" scheduled $system netguard-2
pod run $system netguard-2
until_ok 120 "it has recovered the cluster, and the others have joined" has_new_number netguard-2 "$before"
kept || fail "the block is lost"
until_ok 60 "the sensor is back" connected sensors
until_ok 60 "the responder is back" connected responders
unset target_pod
service_at 0

# rolls_out WHAT COMMAND…: runs a command with which Kubernetes replaces one pod after the other.
rolls_out() {
    local what=$1 background number name
    "${@:2}" >"$work/helm.log" 2>&1 &
    background=$!
    for number in 2 1 0; do
        until_ok 60 "the $what stops coordinator $number" stopping $system netguard-$number
        pod stop $system netguard-$number
        until_ok 30 "it has a new pod" scheduled $system netguard-$number
        pod run $system netguard-$number
        until_ok 60 "the new pod is ready" pod ready $system netguard-$number
    done
    for name in $(on_worker); do
        until_ok 60 "the $what stops $name" stopping $agents "$name"
        pod stop $agents "$name"
    done
    run_agents
    wait $background || fail "helm $what has failed"
    voters 3 && kept || fail "the block is lost"
}
rolls_out upgrade run_documented docs/operations.md "helm upgrade" "${ready[@]}" --set coordinator.replicas=3 --set policy.mode=simulate

# The simulated nodes reported the Job that sets the mode as finished without running it. Here its program runs.
helm template netguard helm/netguard --namespace $system --kube-version $KUBERNETES --set policy.mode=simulate \
    --show-only templates/coordinator/settings.yaml 2>"$work/helm.log" | kubectl apply -f - >/dev/null 2>&1
settings() { kubectl get pods -n $system -l job-name=netguard-settings -o jsonpath='{.items[0].metadata.name}'; }
until_ok 30 "the Job that sets the mode has a pod" settings
mode enforce || fail "the mode has changed before the Job ran"
pod once $system "$(settings)" >/dev/null || fail "the Job that sets the mode has failed"
mode simulate || fail "the Job has not set the mode"
kubectl delete job -n $system netguard-settings >/dev/null
say "the Job has set the mode"

rolls_out rollback helm rollback netguard 1 --namespace $system "${ready[@]}"

gone() { ! kubectl get namespace $agents; }
for way in "helm install" "kubectl apply"; do
    running=$(on_worker)
    helm uninstall netguard --namespace $system >/dev/null
    for number in 0 1 2; do pod stop $system netguard-$number; done
    for name in $running; do pod stop $agents "$name"; done
    until_ok 60 "the agents' namespace is gone" gone
    say "uninstalled: $(kubectl get all -n $system --no-headers 2>/dev/null | wc -l) objects are left, except for the volumes"
    run_documented $page "$way"
    kubectl rollout status -n $system statefulset/netguard --timeout 60s >/dev/null
    say "installed again by $way"
    run_all
    kept || fail "the block is lost"
done

# The disks in this file are larger, which an existing StatefulSet does not permit. This cluster does not know the
# types of the Prometheus operator.
kubectl delete statefulset -n $system netguard --timeout 60s >/dev/null
if wrong=$(kubectl apply -f k8s/netguard-ha.yaml 2>&1 >/dev/null | grep -v "monitoring.coreos.com\|ensure CRDs\|^Warning"); then
    fail "k8s/netguard-ha.yaml: $wrong"
fi
say "the API server accepts k8s/netguard-ha.yaml"

# Everything is removed, and 0.1.0 is installed. It has no quotas, which these priority classes need here.
running=$(on_worker)
for number in 0 1 2; do pod stop $system netguard-$number; done
for name in $running; do pod stop $agents "$name"; done
kubectl delete namespace $system $agents --timeout 60s >/dev/null
kubectl delete clusterrole,clusterrolebinding netguard-$system >/dev/null
nft flush ruleset
helm install netguard "$released/../../source/helm/netguard" --namespace $system --create-namespace "${ready[@]}" \
    --set coordinator.priorityClassName=,agents.priorityClassName= >"$work/helm.log" 2>&1 || fail "helm install has failed"
say "installed $earlier_release"
run_all
admin block 203.0.113.7 --ttl 1h --reason "kept over the upgrade" >/dev/null
rolls_out upgrade helm upgrade netguard helm/netguard --namespace $system "${ready[@]}"
say "upgraded from $earlier_release"
until_ok 30 "there are two consoles" two_consoles
pod run $system "${consoles[0]}"
console() { curl --silent --insecure "https://localhost:7445$1" "${@:2}"; }
waits() { [[ $(console /ui/) == *"netguard-admin cluster upgrade"* ]] && curl --silent --fail http://localhost:9448/readyz; }
until_ok 60 "a console is ready, and says that it waits for the new features of the cluster" waits
admin cluster upgrade >/dev/null
until_ok 60 "it enrols by itself when the cluster has enabled them" console /ui/sign-in --fail
kept || fail "the block is lost"

if left=$(cut -d ' ' -f 2- "$work/documented" | grep -vxFf "$work/executed"); then fail "these commands of the documentation were not run: $left"; fi
say "all $(wc -l <"$work/documented") commands of the documentation work, and every decision was kept"
say "not tested: pulling images, probes, NetworkPolicies"
