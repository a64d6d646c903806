# The local settings of this NetGuard responder. `netguard-responder run --test` checks this file, and
# `netguard-responder preflight` shows what else uses this host's firewall.
# In an emergency, `netguard-responder panic` stops all enforcement, and `netguard-responder resume` starts it again.

# The coordinators to try first. The default is those that this host knows from joining, and from the cluster since then.
#coordinators:
#  - coordinator.example:7443

# auto, nftables, iptables, firewalld or ufw. With auto, NetGuard uses the same firewall as this host.
backend: auto

# auto, on or off. With auto, an eBPF program also enforces at interfaces whose packets may bypass the firewall.
#ebpf: auto

# Never blocked on this host, in addition to gateways, resolvers, coordinators, and addresses of users who are logged
# in.
#never_block:
#  - 198.51.100.7

# All blocks are removed if the responder reaches no coordinator for this time.
#remove_after_disconnect: 24h

# The address for metrics and health checks.
#metrics: 127.0.0.1:9445

# The ports of a decoy on this host. With open_to_blocked, blocked sources still reach them, and nothing else.
#decoys: { endpoints: [2222, 23], open_to_blocked: true }

#telemetry:
#  log: info
#  log_format: json                       # text
#  otlp_endpoint: http://127.0.0.1:4317   # traces; docs: /usr/share/doc/netguard/reference/operations.md
#  sample: 0.001                          # share of the traces without a decision
