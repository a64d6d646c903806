# NetGuard on one host, with the logs of its containers. See docs/install-container.md.
name: netguard

x-monitoring: &monitoring
  profiles: [monitoring]
  restart: unless-stopped
  # NetGuard has its metrics on the host's loopback address, and these listen only there too.
  network_mode: host
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 1g

services:
  host:
    # `make image` builds it. No registry has it.
    image: netguard.invalid/netguard:0.6.0
    pull_policy: never
    command: [run]
    environment: [NETGUARD_OTLP_ENDPOINT]
    restart: unless-stopped
    stop_grace_period: 30s
    network_mode: host
    # Only root can use added capabilities.
    user: "0:0"
    cap_drop: [ALL]
    # For capturing, the firewall, and logs that belong to other users. The last four are for decoys:
    # without `decoys:`, the program gives them up at its start. Docker 20.10 refuses BPF: add it if `status` asks for it.
    cap_add: [NET_RAW, NET_ADMIN, DAC_READ_SEARCH, NET_BIND_SERVICE, SETUID, SETGID, KILL]
    # SELinux would deny the logs.
    security_opt: ["no-new-privileges:true", "label=disable"]
    read_only: true
    mem_limit: 1g
    tmpfs: [/run/netguard]
    volumes:
      - data:/var/lib/netguard
      - /etc/netguard:/etc/netguard:ro
      - /var/lib/docker/containers:/var/lib/docker/containers:ro
      # For logs in named volumes. `services` names each other directory that has to be added.
      - /var/lib/docker/volumes:/var/lib/docker/volumes:ro
      - /var/log:/var/log:ro
      # The addresses of users who are logged in by SSH are never blocked.
      - /run/systemd/sessions:/run/systemd/sessions:ro
      # Names the unit or container behind suspicious traffic. For short connections, that also takes BPF.
      - /sys/fs/cgroup:/host/cgroup:ro
    healthcheck:
      test: [CMD, netguard-admin, status]

  prometheus:
    <<: *monitoring
    image: prom/prometheus:v3.5.0
    command: [--config.file=/etc/netguard-monitoring/prometheus.yaml, --web.listen-address=127.0.0.1:9090]
    volumes:
      - prometheus:/prometheus
      - ./packaging/monitoring:/etc/netguard-monitoring:ro
      - ./packaging/alerts:/etc/netguard-alerts:ro

  grafana:
    <<: *monitoring
    image: grafana/grafana:12.2.0
    # Without a password, Grafana would take `admin`. Requiring the variable here would require it without the profile too.
    entrypoint: [sh, -c, ': "$${GF_SECURITY_ADMIN_PASSWORD:?set GRAFANA_PASSWORD in the file .env}"; exec "$$@"', grafana]
    command: [/run.sh]
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:-}
      GF_SERVER_HTTP_ADDR: 127.0.0.1
      GF_PATHS_PROVISIONING: /etc/netguard-monitoring/grafana
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
      GF_PLUGINS_PREINSTALL_DISABLED: "true"
    volumes:
      - grafana:/var/lib/grafana
      - ./packaging/monitoring:/etc/netguard-monitoring:ro
      - ./packaging/dashboards:/etc/netguard-dashboards:ro

  jaeger:
    <<: *monitoring
    image: jaegertracing/jaeger:2.13.0
    command: [--config=/etc/netguard-monitoring/jaeger.yaml]
    volumes:
      - ./packaging/monitoring:/etc/netguard-monitoring:ro

volumes:
  data:
  prometheus:
  grafana:
