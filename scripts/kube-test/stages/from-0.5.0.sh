# shellcheck shell=bash
# Upgrades from the previous release as the manual says.
source scripts/kube-test/releases.sh

install_release 0.5.0
rolls_out set_values
enable_new_features
