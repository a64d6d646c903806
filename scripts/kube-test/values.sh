# shellcheck shell=bash
# Lets a stage change the values of a release, and give it the former ones back.
source scripts/kube-test/site.sh

# save_values RELEASE NAMESPACE
save_values() { helm get values "$1" --namespace "$2" -o yaml >"$work/former-$1.yaml"; }
restore_values() {
    set_values --reset-values --values "$work/former-netguard.yaml"
    wait_for_fleet
}
restore_traefik_values() { set_traefik_values --reset-values --values "$work/former-traefik.yaml"; }
