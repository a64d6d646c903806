# shellcheck shell=bash
# Upgrades from the previous release with --reuse-values, which lacks the values that were added since.
source scripts/kube-test/releases.sh

install_release 0.5.0
rolls_out set_values
enable_new_features
