# shellcheck shell=bash
# Upgrades from 0.1.0, whose cluster has to enable consoles before they can enrol.
source scripts/kube-test/releases.sh

# Its chart has no quotas, which these priority classes need here.
install_release 0.1.0 --set coordinator.priorityClassName=,agents.priorityClassName=
rolls_out quietly helm upgrade netguard helm/netguard --namespace $system "${until_ready[@]}"
eventually "a console is ready, and says that it waits for the new features" prints "netguard-admin coordinators upgrade" console /ui/
enable_new_features
