# shellcheck shell=bash
# Upgrades from 0.3.0 with --reuse-values, which keeps its defaults for the image and the decoy.
source scripts/kube-test/releases.sh

decoy_service_is() {
    [ "$(kubectl get service -n "$system" netguard-decoy -o jsonpath='{.spec.type} {.spec.ports[*].port}')" = "$1" ]
}
# scripts/setup/released.sh builds no console.
install_release 0.3.0 --set console.enabled=false
rolls_out set_values --set console.enabled=true,decoy.enabled=true,decoy.storage=
enable_new_features
check "a new decoy takes no port of the nodes' own services" decoy_service_is "NodePort 2222 23 3306"
