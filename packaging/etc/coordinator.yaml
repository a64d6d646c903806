# The local settings of this NetGuard coordinator. Thresholds, modes and allowlists are in the policy of the cluster
# (netguard policy). `netguard-coordinator run --test` checks this file.

# Addresses of the listeners: 7443 is for agents and admins, 7444 for other coordinators, 9443 for health checks and
# metrics.
listen:
  agents: 0.0.0.0:7443
  peers: 0.0.0.0:7444
  health: 127.0.0.1:9443

# Addresses and prefixes that must never be blocked, in addition to those that NetGuard detects.
#never_block:
#  - 198.51.100.0/24

# Destinations of events, in addition to `netguard watch`.
#events:
#  journald: true
#  syslog: tcp://log.example:514          # udp://HOST:514, unix:///dev/log

# The address at which CrowdSec bouncers can read decisions. By default there is none.
#bouncer_listen: 127.0.0.1:8080

# The evidence to keep in the data directory, for `netguard policy test --since`.
#evidence_archive:
#  keep: 24h
#  max_size: 256MiB   # 0KiB keeps no evidence

# The events to keep in the data directory, for `netguard watch --since` and for log servers that were away. They never
# take more than half of the disk.
#history:
#  keep: 30d
#  max_size: 4GiB     # 0KiB keeps the newest ones in memory

# Files with the countries and networks of sources, or `off`. The default is the database of the package libloc-database or location,
# see /usr/share/doc/netguard/reference/locations.md.
#geoip: [/var/lib/GeoIP/GeoLite2-Country.mmdb, /var/lib/GeoIP/GeoLite2-ASN.mmdb]

# Lists of addresses and names that others know to be bad, see /usr/share/doc/netguard/intelligence.md. `netguard feeds add` adds
# one without this file.
#feeds:
#  sources: [{ name: spamhaus-drop }, { name: feodo }]

#telemetry:
#  log: info
#  log_format: json                       # text
#  otlp_endpoint: http://127.0.0.1:4317   # traces; docs: /usr/share/doc/netguard/reference/operations.md
#  sample: 0.001                          # share of the traces without a decision
