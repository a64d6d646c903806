# The settings of the NetGuard relay, the same on every host that runs one. `netguard-relay run --test` checks this file, the
# secrets and the targets. Without a target, the relay does nothing.

# The coordinators to try first. The default is those that this host knows from joining, and from the cluster since then.
#coordinators:
#  - coordinator.example:7443

# The systems that get all events, see /usr/share/doc/netguard/outputs.md. Secrets are in files that only the user netguard-relay
# can read, never in this file.
#outputs:
#  - { to: elasticsearch, url: "https://search.example:9200", api_key_file: /etc/netguard/secrets/search }
#  - { to: syslog, url: "tls://log.example:6514", format: cef }

# The channels through which people are notified of alerts, see /usr/share/doc/netguard/alerts.md.
#alerts:
#  - { to: email, server: "smtps://mail.example", from: netguard@example.org, recipients: [ops@example.org] }

# A web address that is called every minute, so that an external service detects an outage of the whole cluster.
#heartbeat:
#  url_file: /etc/netguard/secrets/heartbeat

# The address for metrics and health checks.
metrics: 127.0.0.1:9449

#telemetry:
#  log: info
#  log_format: json                       # text
#  otlp_endpoint: http://127.0.0.1:4317   # traces; docs: /usr/share/doc/netguard/reference/operations.md
#  sample: 0.001                          # share of the traces without a decision
