# NetGuard on one host, with the logs of its containers. See docs/install-container.md.
name: netguard

services:
  host:
    # `make image` builds it. No registry has it.
    image: netguard.invalid/netguard:0.4.0
    pull_policy: never
    command: [run]
    restart: unless-stopped
    stop_grace_period: 30s
    network_mode: host
    # Only root can use added capabilities.
    user: "0:0"
    cap_drop: [ALL]
    # For capturing, the firewall, the eBPF program, and logs that belong to other users.
    cap_add: [NET_RAW, NET_ADMIN, BPF, DAC_READ_SEARCH]
    # SELinux would deny the logs.
    security_opt: ["no-new-privileges:true", "label=disable"]
    read_only: true
    mem_limit: 1g
    tmpfs: [/run/netguard]
    volumes:
      - data:/var/lib/netguard
      - /etc/netguard:/etc/netguard:ro
      - /var/lib/docker/containers:/var/lib/docker/containers:ro
      - /var/log:/var/log:ro
      # The addresses of users who are logged in by SSH are never blocked.
      - /run/systemd/sessions:/run/systemd/sessions:ro
    healthcheck:
      test: [CMD, netguard-admin, status]

volumes:
  data:
