# The settings of a NetGuard decoy. `netguard-decoy run --test` checks this file and the ports. Read in
# /usr/share/doc/netguard/reference/decoys.md where not to put one.

# The coordinators to try first. The default is those that this host knows from joining, and from the cluster since then.
#coordinators:
#  - coordinator.example:7443

# ssh, telnet, ftp, http, https, mysql, smb and modbus, on ports that no real service of this host uses. If the host has a responder,
# name the same ports under `decoys:` in responder.yaml.
decoys:
  listen: ["ssh:2222", telnet]
#  spare_ports: [2323, 8888]              # opened when the fleet sees them attacked
#  keep_files: on                         # store dropped files, and not only their digests

# The address for metrics and health checks.
#metrics: 127.0.0.1:9447

#telemetry:
#  log: info
#  log_format: json                       # text
