# shellcheck shell=bash
# Removes the installed release, and installs an earlier one.
source scripts/kube-test/images.sh
source scripts/kube-test/site.sh

is_clean() {
    local left
    left=$(on_node "$1" nft list tables && on_node "$1" find /var/lib -maxdepth 2 -path '/var/lib/netguard/*') || return
    not grep netguard <<<"$left" >&2 &&
        outside curl --silent --show-error --max-time 5 --interface $first_blocked "http://$(address_of_node "$1"):10256/healthz"
}
check_nodes_are_clean() {
    eventually "the agents' namespace is gone" not kubectl get namespace $agents
    check "node-1 has no table or data of NetGuard, and answers the source that was blocked" is_clean 1
    check "the same holds for node-2" is_clean 2
}
uninstall() {
    run_documented $page "helm uninstall" "${until_ready[@]}"
    check_nodes_are_clean
}

# install_release VERSION: replaces what is installed, also its volumes, with the chart and programs of a release.
install_release() {
    local programs chart=target/released/$1/source/helm/netguard
    programs=$(scripts/setup/released.sh "$1")
    if helm status netguard --namespace $system &>/dev/null; then uninstall; fi
    quietly kubectl delete namespace $system --ignore-not-found
    load_netguard "netguard.invalid/netguard:$1" "$programs/netguard"
    quietly helm install netguard "$chart" --namespace $system --create-namespace "${until_ready[@]}"
    wait_for_fleet
    check "the release $1 runs" query ".version == \"$1\"" status
    add_lasting_block
}

# console PATH OPTION…: sends a request to the Service of the consoles, which leads only to those that are ready.
console() {
    local address
    address=$(kubectl get service -n $system netguard-console -o jsonpath='{.spec.clusterIP}')
    on_node 1 curl --silent --insecure "https://$address:7445$1" "${@:2}"
}
enable_new_features() {
    eventually "the cluster enables its new features" admin coordinators upgrade
    eventually "a console answers" console /ui/sign-in --fail
    # The new installation has default values, which declare no balancer.
    eventually "status has no unexpected problem" has_no_problem "$site_balancer"
    check_lasting_block
}
