#!/usr/bin/env bash
# The first process of the cluster's namespaces: makes the network, and runs the control plane and two nodes.
source scripts/kube-test/common.sh
[ $$ = 1 ] || fail "start the cluster with scripts/kube-test/run.sh up"

mount -t tmpfs tmpfs /run
mkdir "$work/volumes"
mount -t tmpfs tmpfs "$work/volumes"

ip link set lo up
sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.{all,default}.rp_filter=0
ip route add blackhole default
ip link add lan address 02:00:00:00:00:01 up type bridge
ip address add $router/24 dev lan
# add_host NAME ADDRESS GATEWAY: makes a network namespace, whose eth0 leads to the interface NAME.
add_host() {
    ip netns add "$1"
    ip link add name "$1" up type veth peer name eth0 netns "$1"
    ip -n "$1" link set lo up
    ip -n "$1" link set eth0 up
    ip -n "$1" address add "$2/24" dev eth0
    ip -n "$1" route add default via "$3"
}
add_host outside 198.51.100.2 198.51.100.1
ip address add 198.51.100.1/24 dev outside
ip route add 198.18.0.0/16 via 198.51.100.2
ip -n outside address add $first_blocked/24 dev eth0
add_host balancers 10.0.8.2 10.0.8.1
ip address add 10.0.8.1/24 dev balancers
for node in 1 2; do
    add_host node-$node "$(address_of_node $node)" $router
    ip link set node-$node master lan
    ip route add 10.244.$node.0/24 via "$(address_of_node $node)"
done

repository=$PWD
cd "$work" || exit
openssl genrsa -out accounts.key 2048
token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >tokens
install -m 600 /dev/stdin kubeconfig <<EOT
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://$router:6443", certificate-authority: certificates/apiserver.crt}}]
users: [{name: admin, user: {token: $token}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
EOT
start etcd --data-dir /run/etcd
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certificates --advertise-address $router \
    --token-auth-file tokens --authorization-mode Node,RBAC --allow-privileged --service-cluster-ip-range 10.96.0.0/12 \
    --kubelet-preferred-address-types InternalIP --admission-control-config-file "$here/config/admission.yaml" \
    --service-account-issuer https://kubernetes.default.svc --service-account-key-file accounts.key \
    --service-account-signing-key-file accounts.key
eventually "the API server is ready" kubectl get --raw /readyz
start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --use-service-account-credentials \
    --service-account-private-key-file accounts.key --root-ca-file certificates/apiserver.crt --flex-volume-plugin-dir /run/plugins
start kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
start coredns -conf "$here/config/Corefile"
for node in 1 2; do env --chdir "$repository" "$here/node.sh" $node & done

JAEGER_LISTEN_HOST=0.0.0.0 start jaeger
openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=authority -keyout ca.key -out ca.crt 2>/dev/null
openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=server -keyout server.key -out server.crt -CA ca.crt -CAkey ca.key \
    -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:hooks.example,DNS:shop.example 2>/dev/null
start "$here/webhook.py" $router server.crt server.key

# Like disks on a network, these volumes can move between nodes. The test loses many of them, and reuses none.
for volume in volume-{1..40}; do
    mkdir "volumes/$volume"
    cat <<EOT
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $volume}
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  local: {path: "$work/volumes/$volume"}
  nodeAffinity: {required: {nodeSelectorTerms: [matchExpressions: [{key: kubernetes.io/os, operator: Exists}]]}}
EOT
done | kubectl create -f - >/dev/null
eventually "both nodes are ready" kubectl wait --for condition=Ready node/node-{1,2}
eventually "pods can be created" kubectl get serviceaccount default
touch ready
wait
