# The Debian package or the rpm on the control machine. If it is empty, NetGuard has to be installed already.
netguard_package: ""
# The hosts of the inventory that are coordinators. The first one creates the fleet.
netguard_coordinators: "{{ groups['netguard_coordinators'] }}"
# Further options of `netguard init` or `netguard join` on this host, such as [--mail, ops@example.org].
netguard_options: []
# A directory on the control machine with fleet.yaml and the files that it names.
netguard_fleet_directory: ""
# Whether entries that fleet.yaml no longer has are removed.
netguard_prune: false
