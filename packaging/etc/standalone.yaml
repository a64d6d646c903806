# The settings of NetGuard on a single host (netguard.service). `netguard run --test` checks this file.

# The name of this host in lists, events and alerts, if it is not that of the machine.
#host_name: web-1

# Names and patterns of interfaces. "!veth-mgmt" excludes an interface.
# "auto" stands for those with an address, except loopback and containers, also if they appear later.
interfaces: ["auto"]

# With false, decisions are only logged (journalctl -u netguard) until you run `netguard policy apply --mode enforce`. Review them
# for a while before you do that, or set this to true. The mode that the command sets stays after a restart.
enforce: false

# auto, nftables, iptables, firewalld or ufw. With auto, NetGuard uses the same firewall as this host.
backend: auto

# auto, on or off. With auto, an eBPF program also enforces at interfaces whose packets may bypass the firewall.
#ebpf: auto

# The journal, and the logs of sshd, nginx and Apache, are read automatically. Here you can add others. `netguard status` lists
# those that are read, and says what to do about those that cannot be.
#logs:
#  files: [{ path: /srv/shop/access.log, program: nginx }]
#  proxies: [192.0.2.10]                  # your reverse proxies, which name the clients
#  zeek_networks: [10.0.0.0/16]           # for a conn.log with `program: zeek`, see /usr/share/doc/netguard/reference/zeek.md

# Destinations of structured events, in addition to standard output.
#events:
#  journald: true

# The systems that get all events, and the channels through which people are notified of alerts, see
# /usr/share/doc/netguard/outputs.md and alerts.md.
#outputs:
#  - { to: syslog, url: "tls://log.example:6514", format: cef }
#alerts:
#  - { to: email, server: "smtps://mail.example", from: netguard@example.org, recipients: [ops@example.org] }

# The events to keep on disk, for `netguard watch --since` and for log servers that were away.
#history:
#  keep: 30d
#  max_size: 4GiB

# Files with the countries and networks of sources, or `off`. The default is the database of the package libloc-database or location,
# see /usr/share/doc/netguard/reference/locations.md.
#geoip: [/var/lib/GeoIP/GeoLite2-Country.mmdb, /var/lib/GeoIP/GeoLite2-ASN.mmdb]

# Lists of addresses and names that others know to be bad, see /usr/share/doc/netguard/intelligence.md. `netguard feeds add` adds
# one without this file.
#feeds:
#  sources: [{ name: spamhaus-drop }, { name: feodo }]

# Services that nobody has a reason to use, on free ports. A source that tries a password there is blocked, see
# /usr/share/doc/netguard/decoys.md.
#decoys: ["ssh:2222", telnet]

# Parse payloads, for attacks that only show there and for the names and URLs of feeds.
#application: on

# Let owners fetch whole packets of this host, see /usr/share/doc/netguard/reference/capture.md.
#save_packets: on

# Records for other programs, see /usr/share/doc/netguard/reference/events-and-records.md.
#records:
#  - { format: eve, to: file, path: /var/log/netguard/eve.json, rotate_size: 100MiB, keep: 14 }

# The address at which CrowdSec bouncers can read decisions. By default there is none.
#bouncer_listen: 127.0.0.1:8080

# Addresses and prefixes that must never be blocked, in addition to those that NetGuard detects.
#never_block: [198.51.100.0/24]

#telemetry:
#  log: info
#  log_format: json                       # text
