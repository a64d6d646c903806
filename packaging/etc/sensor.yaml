# The local settings of this NetGuard sensor. `netguard-sensor run --test` checks this file, and `netguard-sensor
# interfaces` lists the interfaces that it can watch.

# The coordinators to try first. The default is those that this host knows from joining, and from the cluster since then.
#coordinators:
#  - coordinator.example:7443

# Names and patterns of interfaces. "!veth-mgmt" excludes an interface.
# "auto" stands for those with an address, except loopback and containers, also if they appear later.
interfaces: ["auto"]

# The memory limit for all data that grows with the traffic.
#memory_limit: 256MiB

# Inspect payloads (HTTP, DNS, TLS, SSH …), to detect more kinds of attacks.
#application: on

# Let owners fetch whole packets of this host, see /usr/share/doc/netguard/reference/capture.md.
#save_packets: on

# The journal, and the logs of sshd, nginx and Apache, are read automatically. Here you can add others. `netguard status` lists
# those that are read, and says what to do about those that cannot be.
#logs:
#  files: [{ path: /srv/shop/access.log, program: nginx }]
#  proxies: [192.0.2.10]                  # your reverse proxies, which name the clients
#  zeek_networks: [10.0.0.0/16]           # for a conn.log with `program: zeek`, see /usr/share/doc/netguard/reference/zeek.md

# Records for other programs, see /usr/share/doc/netguard/reference/events-and-records.md.
#records:
#  - { format: eve, to: file, path: /var/log/netguard/eve.json, rotate_size: 100MiB, keep: 14 }

# The address for metrics and health checks.
#metrics: 127.0.0.1:9444

#telemetry:
#  log: info
#  log_format: json                       # text
#  otlp_endpoint: http://127.0.0.1:4317   # traces; docs: /usr/share/doc/netguard/reference/operations.md
#  sample: 0.001                          # share of the traces without a decision
