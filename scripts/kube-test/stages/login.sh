# shellcheck shell=bash
# Users administer NetGuard from outside the cluster, with the roles that RBAC gives them.
source scripts/kube-test/stage.sh

netguard=${NETGUARD_LAB_BIN:-target/debug}/netguard-admin
laptops=$work/laptops target=198.51.100.99 alice=alice@example.com bob='oidc:auth0|Bob'
rm -rf "$laptops"
mkdir "$laptops"

# add_laptop NAME USER GROUP: writes a kubeconfig that impersonates this user.
add_laptop() {
    kubectl config view --raw --flatten -o json |
        jq --arg user "$2" --arg group "$3" '.users[0].user += {as: $user, "as-groups": [$group]}' >"$laptops/$1.kubeconfig"
}
# on_laptop NAME ARGUMENT…: runs the program with that laptop's home directory.
on_laptop() { XDG_CONFIG_HOME=$laptops/$1 "$netguard" "${@:2}"; }
logs_in_as() { prints "with the role admin:$2\$" on_laptop "$1" login --kubeconfig "$laptops/$1.kubeconfig"; }
# is_refused PATTERN NAME ARGUMENT…: succeeds if the command exits with 1, and its message matches.
is_refused() {
    local code=0
    on_laptop "${@:2}" 2>"$laptops/refusal" || code=$?
    [ $code = 1 ] && prints "$1" cat "$laptops/refusal"
}

check "a cluster admin is an owner" prints 'with the role admin:owner$' on_laptop admin login
check "commands need no further option" prints 'coordinators +3 of 3 live' on_laptop admin status
check "top works" on_laptop admin top --once

add_laptop bob "$bob" developers
check "a user without a binding is refused" is_refused 'kubectl create clusterrolebinding' bob login --kubeconfig "$laptops/bob.kubeconfig"
grant=$(grep -o 'kubectl create clusterrolebinding .*' "$laptops/refusal")
quietly bash -c "$grant"
eventually "the printed command makes that user a viewer" logs_in_as bob viewer
check "a viewer reads" on_laptop bob blocklist
check "a viewer does not block" is_refused 'may not do this' bob block $target

add_laptop alice $alice developers
run_documented install-kubernetes.md "kubectl create clusterrolebinding"
eventually "the documented binding makes an operator" logs_in_as alice operator
check "an operator blocks" on_laptop alice block $target
check "an operator creates no token" is_refused 'may not do this' alice token create
check "the audit trail names the user" prints "k8s_alice_at_example.com.*$target" on_laptop admin audit --wide
eventually "Kubernetes shows the answered request" prints "$alice.*Approved,Issued" kubectl get certificatesigningrequests

forward=$(documented reference/kubernetes.md "kubectl port-forward -n netguard-system netguard-0")
KUBECONFIG=$laptops/alice.kubeconfig bash -c "exec $forward" >/dev/null &
eventually "the identity also works through a port forward of kubectl" on_laptop alice --server 127.0.0.1:7443 blocklist
stop_jobs

XDG_CONFIG_HOME=$laptops/bob "$netguard" watch --type decision,unblock --since 1m >"$laptops/events" &
eventually "a stream shows the block" grep -F $target "$laptops/events"
seen=$(grep -c -F $target "$laptops/events")
has_more_events() { [ "$(grep -c -F $target "$laptops/events")" -gt "$seen" ]; }
quietly kubectl delete pod -n $system netguard-0
eventually "commands fail over to another coordinator" on_laptop alice unblock $target
eventually "the stream goes on" has_more_events
stop_jobs
wait_for_fleet

quietly kubectl delete clusterrolebinding netguard-alice "$(cut -d ' ' -f 4 <<<"$grant")"
eventually "a removed binding ends the access" is_refused 'has no role' alice blocklist
check "logout works" prints '^logged out' on_laptop alice logout
check "it leaves no key" test ! -e "$laptops/alice/netguard/key.pem"
