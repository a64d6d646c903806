# shellcheck shell=bash
# Loses the volumes of coordinators: one, which the cluster repairs by itself, and then two of three.
source scripts/kube-test/stage.sh

number_of() { query ".coordinators[] | select(.peer_address | startswith(\"$1.\")) | .id" coordinators status; }
has_new_number() { [ "$(number_of "$1")" -gt "$2" ] && has_voters 3; }

# lose POD…: deletes volumes and pods. Their programs are frozen first, so that they cannot hand anything over.
lose() {
    local pod node container
    for pod in "$@"; do
        read -r node container <<<"$(kubectl get pod -n $system "$pod" -o jsonpath='{.spec.nodeName} {.status.containerStatuses[0].containerID}')"
        on_node "${node#node-}" ctr --namespace k8s.io tasks kill --signal SIGSTOP "${container#*//}"
        quietly kubectl delete pvc -n $system "data-$pod" --wait=false
    done
    quietly kubectl delete pod -n $system "$@" --now
}
lose_one() {
    local before
    before=$(number_of "$1")
    lose "$1"
    eventually "the volume of $1 is lost, and a new pod has replaced coordinator $before" has_new_number "$1" "$before"
    admin_pod=$1 check_lasting_block
}

lose_one netguard-2
# If this ConfigMap is missing, the first pod must not create a second cluster.
quietly kubectl delete configmap -n $system netguard-ca
admin_pod=netguard-1 lose_one netguard-0

admin_pod=netguard-2
before=$(number_of netguard-2)
lose netguard-0 netguard-1
eventually "two volumes are lost at once, and their new pods run" \
    kubectl wait -n $system pod/netguard-{0,1} --for 'jsonpath={.status.phase}=Running'
run_documented $page "kubectl exec -n $system netguard-2 -- netguard-coordinator recover"
run_documented $page "kubectl delete pod"
eventually "netguard-2 has recovered the cluster, and the others have joined" has_new_number netguard-2 "$before"
wait_for_fleet
check_lasting_block
