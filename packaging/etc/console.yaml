# The settings of the NetGuard web console, the same on every host that runs one. `netguard-console run --test` checks this file.

# The coordinators to try first. The default is those that this host knows from joining, and from the cluster since then.
#coordinators:
#  - coordinator.example:7443

# The address for browsers. It speaks HTTP on loopback, and HTTPS everywhere else. How to put the console behind a name of its own:
# /usr/share/doc/netguard/reference/console.md.
#listen: 0.0.0.0:7445

# The address that people open. Links begin with it, and the console answers at no other name.
#public_url: https://netguard.example.org

# The certificate for this name. The user netguard-console has to be able to read both files.
#tls:
#  certificate: /etc/netguard/console/fullchain.pem
#  key: /etc/netguard/console/privkey.pem

# Your reverse proxies, which name the address of the browser.
#trusted_proxies: [192.0.2.10]

# A language model that answers questions. It can change nothing, and gets no text that an attacker can choose.
#assistant:
#  url: http://127.0.0.1:11434/v1
#  model: qwen3:8b

# The address for metrics and health checks.
metrics: 127.0.0.1:9448

#telemetry:
#  log: info
#  log_format: json                       # text
#  otlp_endpoint: http://127.0.0.1:4317   # traces; docs: /usr/share/doc/netguard/reference/operations.md
#  sample: 0.001                          # share of the traces without a decision
