# shellcheck shell=bash
# Upgrades from 0.4.0 with --reuse-values, which lacks the values that were added since.
source scripts/kube-test/releases.sh

# scripts/setup/released.sh builds no console.
install_release 0.4.0 --set console.enabled=false
rolls_out set_values --set console.enabled=true
enable_new_features
