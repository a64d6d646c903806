---
# Source: netguard/templates/namespaces.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/audit: restricted
    pod-security.kubernetes.io/warn: restricted
---
# Source: netguard/templates/namespaces.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: agents
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    # Agents use the host's network, which only this profile permits. Their pods drop all other rights that they do
    # not need.
    pod-security.kubernetes.io/enforce: privileged
    pod-security.kubernetes.io/audit: privileged
    pod-security.kubernetes.io/warn: privileged
---
# Source: netguard/templates/console/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: console
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: console
    - ports:
        - port: metrics
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
  egress:
    - ports:
        - port: 7443
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: netguard
              app.kubernetes.io/instance: netguard
              app.kubernetes.io/component: coordinator
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 4317
        - port: 8443
---
# Source: netguard/templates/coordinator/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: coordinator
  policyTypes: [Ingress, Egress]
  ingress:
    # Agents use the networks of their nodes, which no selector matches. The listener accepts only certificates of
    # this cluster.
    - ports:
        - port: agents
        - port: bouncers
    - ports:
        - port: peers
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: netguard
              app.kubernetes.io/instance: netguard
              app.kubernetes.io/component: coordinator
    - ports:
        - port: health
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: netguard
              app.kubernetes.io/instance: netguard
              app.kubernetes.io/component: coordinator
    # DNS, and the API server, whose address no selector matches either.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 443
        - port: 6443
        - port: 4317
        - port: 514
          protocol: UDP
        - port: 8443
        - port: 8443
        - port: 3128
    - ports:
      - port: 8443
      to:
      - ipBlock:
          cidr: 192.0.2.10/32
---
# Source: netguard/templates/decoy/network.yaml
# A decoy has this policy also without networkPolicy.enabled.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: netguard-decoy
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: decoy
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: decoy
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: 2323
        - port: 22
        - port: 23
        - port: 21
        - port: 80
        - port: 443
        - port: 3306
        - port: 445
        - port: 502
        - port: 2222
    - ports:
        - port: metrics
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: netguard
              app.kubernetes.io/instance: netguard
              app.kubernetes.io/component: coordinator
      ports:
        - port: agents
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
---
# Source: netguard/templates/quotas.yaml
apiVersion: v1
kind: ResourceQuota
metadata:
  name: netguard-coordinators
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  # This quota allows the priority class, and limits nothing.
  hard:
    pods: 1G
  scopeSelector:
    matchExpressions:
      - scopeName: PriorityClass
        operator: In
        values: [system-cluster-critical]
---
# Source: netguard/templates/quotas.yaml
apiVersion: v1
kind: ResourceQuota
metadata:
  name: netguard-agents
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: agents
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  # This quota allows the priority class, and limits nothing.
  hard:
    pods: 1G
  scopeSelector:
    matchExpressions:
      - scopeName: PriorityClass
        operator: In
        values: [system-node-critical]
---
# Source: netguard/templates/console/console.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: console
---
# Source: netguard/templates/coordinator/services.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  # Only one at a time, so that the others are always a majority.
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: coordinator
---
# Source: netguard/templates/relay/relay.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netguard-relay
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: relay
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: relay
---
# Source: netguard/templates/agents/responder.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-responder
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
automountServiceAccountToken: false
---
# Source: netguard/templates/agents/sensor.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-sensor
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
automountServiceAccountToken: false
---
# Source: netguard/templates/console/console.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
automountServiceAccountToken: false
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
---
# Source: netguard/templates/coordinator/settings.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-settings
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: settings
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
---
# Source: netguard/templates/decoy/decoy.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-decoy
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: decoy
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
automountServiceAccountToken: false
---
# Source: netguard/templates/relay/relay.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-relay
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: relay
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
  annotations:
    eks.amazonaws.com/role-arn: arn:aws:iam::123456789012:role/netguard-relay
automountServiceAccountToken: false
---
# Source: netguard/templates/agents/responder.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-responder
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
data:
  responder.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    backend: nftables
    ebpf: "on"
    data_dir: /var/lib/netguard/responder
    run_dir: /run/netguard
    never_block: ["198.51.100.0/24","2001:db8:1::/48"]
    management:
      networks: ["10.1.0.0/16"]
    forward_auth:
      listen: "[::]:9446"
      trusted_proxies: ["127.0.0.0/8","::1","10.43.0.7"]
      queries_from: ["10.42.0.0/16"]
      challenge: "on"
      tls: {certificate: /var/lib/netguard/responder/identity/cert.pem, key: /var/lib/netguard/responder/identity/key.pem}
    telemetry:
      log: "info,netguard_coordinator=debug"
      log_format: text
      otlp_endpoint: "http://otel-collector.observability.svc:4317"
      sample: 0.01
---
# Source: netguard/templates/agents/sensor.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-sensor
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
data:
  sensor.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    interfaces: ["en*","!enp9s0"]
    data_dir: /var/lib/netguard/sensor
    telemetry:
      log: "info,netguard_coordinator=debug"
      log_format: text
      otlp_endpoint: "http://otel-collector.observability.svc:4317"
      sample: 0.01
    capture:
      workers: 2
    memory_limit: 128MiB
---
# Source: netguard/templates/console/console.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
data:
  console.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    data_dir: /var/lib/netguard/console
    listen: "[::]:7445"
    metrics: "[::]:9448"
    public_url: "https://netguard.example.org"
    tls:
      certificate: /etc/netguard/certificate/tls.crt
      key: /etc/netguard/certificate/tls.key
    trusted_proxies: ["10.244.0.0/16"]
    telemetry:
      log: "info,netguard_coordinator=debug"
      log_format: text
      otlp_endpoint: "http://otel-collector.observability.svc:4317"
      sample: 0.01
    assistant:
      key_file: /etc/netguard/secrets/model
      model: small
      url: https://models.example.org:8443/v1
---
# Source: netguard/templates/coordinator/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
data:
  coordinator.yaml: |
    data_dir: /var/lib/netguard/coordinator
    listen:
      agents: "[::]:7443"
      peers: "[::]:7444"
      health: "[::]:9443"
    never_block: ["198.51.100.0/24","2001:db8:1::/48"]
    bouncer_listen: "[::]:8080"
    bouncer_tls:
      certificate: /etc/netguard/bouncers/tls.crt
      key: /etc/netguard/bouncers/tls.key
    kubernetes:
      cluster: "prod-eu.1"
      stateful_set: netguard
      published: netguard-ca
      publish_in: [security-agents]
      server: netguard.netguard-system.svc:7443
      external: "join.example.org:443"
      forward_auth: netguard-forward-auth.security-agents.svc:9446
      accounts:
        netguard-system/netguard: coordinator
        netguard-system/netguard-settings: admin:owner
        netguard-system/netguard-test: admin:viewer
        netguard-system/netguard-relay: relay
        netguard-system/netguard-console: console
        netguard-system/netguard-decoy: decoy
        security-agents/netguard-sensor: sensor
        security-agents/netguard-responder: responder
    history: {"keep":"90d","max_size":"8GiB"}
    geoip:
      - "/var/lib/geoip/GeoLite2-Country.mmdb"
      - "/var/lib/geoip/GeoLite2-ASN.mmdb"
    feeds:
      sources: [{"action":"block","name":"spamhaus-drop"},{"allow_private":true,"every":"30m","name":"misp","provider":"misp","secret":"misp","url":"https://misp.example:8443"}]
      ca_file: "/etc/netguard/feeds/ca.crt"
      proxy: "http://proxy.example:3128"
    telemetry:
      log: "info,netguard_coordinator=debug"
      log_format: text
      otlp_endpoint: "http://otel-collector.observability.svc:4317"
      sample: 0.01
      trace_url: "https://jaeger.example.org/trace/{trace_id}"
    events:
      syslog: udp://syslog.example:514
    sign_in:
      oidc:
        client_id: netguard
        client_secret_file: /etc/netguard/secrets/oidc
        issuer: https://login.example.org:8443/realms/ops
        role_claim: groups
        roles:
          netguard-owners: owner
    store: redb
---
# Source: netguard/templates/coordinator/settings.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-fleet
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: settings
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
data:
  fleet.yaml: "policy:\n  groups:\n    web:\n      application: true\n      labels:\n        role: web\n  mode: enforce\n  trusted:\n    fronts:\n    - 10.0.8.0/24"
---
# Source: netguard/templates/decoy/decoy.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-decoy
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: decoy
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
data:
  decoy.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    data_dir: /var/lib/netguard/decoy
    decoys:
      listen: ["ssh","telnet","ftp","http","https","mysql","smb","modbus","ssh:2222"]
      spare_ports: [2323]
      keep_files: on
    telemetry: {"log":"info,netguard_coordinator=debug","log_format":"text","sample":0.01}
---
# Source: netguard/templates/extra-objects.yaml
apiVersion: v1
data:
  README: The authorities of our company.
kind: ConfigMap
metadata:
  name: 'netguard-authorities'
  namespace: 'netguard-system'
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-dashboard-cluster
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    grafana_dashboard: "1"
data:
  cluster.json: "{\n \"uid\": \"netguard-cluster\",\n \"title\": \"NetGuard: coordinators\",\n \"description\": \"Consensus, evaluation of evidence, and transfer of decisions to responders.\",\n \"tags\": [\n  \"netguard\"\n ],\n \"schemaVersion\": 39,\n \"version\": 1,\n \"editable\": true,\n \"refresh\": \"30s\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\": \"now\"\n },\n \"links\": [\n  {\n   \"type\": \"dashboards\",\n   \"tags\": [\n    \"netguard\"\n   ],\n   \"title\": \"NetGuard\",\n   \"asDropdown\": true,\n   \"keepTime\": true\n  }\n ],\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"source\",\n    \"label\": \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\": \"cluster\",\n    \"label\": \"Cluster\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info, cluster)\",\n    \"includeAll\": true,\n    \"allValue\": \".*\",\n    \"current\": {\n     \"text\": \"All\",\n     \"value\": \"$__all\"\n    },\n    \"refresh\": 2\n   }\n  ]\n },\n \"panels\": [\n  {\n   \"id\": 1,\n   \"type\": \"stat\",\n   \"title\": \"Voters\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_raft_voters{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 2,\n   \"type\": \"stat\",\n   \"title\": \"Live coordinators\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 4,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_raft_members_live{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 3,\n   \"type\": \"stat\",\n   \"title\": \"Term\",\n   \"description\": \"Increases with each election\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 8,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_raft_term{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 4,\n   \"type\": \"stat\",\n   \"title\": \"Revision\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_ledger_revision{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 5,\n   \"type\": \"stat\",\n   \"title\": \"Calls refused in the last hour\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 16,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_calls_refused_total{cluster=~\\\"$cluster\\\"}[1h]))\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 6,\n   \"type\": \"timeseries\",\n   \"title\": \"Leader\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_raft_leader{cluster=~\\\"$cluster\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 7,\n   \"type\": \"timeseries\",\n   \"title\": \"Applied log entries\",\n   \"description\": \"If the lines differ, a coordinator is behind\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_raft_applied_index{cluster=~\\\"$cluster\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 8,\n   \"type\": \"timeseries\",\n   \"title\": \"Evidence waiting for evaluation\",\n   \"description\": \"At most 4,096 batches\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_coordinator_judge_queue{cluster=~\\\"$cluster\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 9,\n   \"type\": \"timeseries\",\n   \"title\": \"Evidence batches\",\n   \"description\": \"Per second\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance) (rate(netguard_coordinator_batches_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 10,\n   \"type\": \"timeseries\",\n   \"title\": \"Pushed to responders\",\n   \"description\": \"Per second\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(rate(netguard_coordinator_push_deltas_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"deltas\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(rate(netguard_coordinator_push_snapshots_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"snapshots\"\n    }\n   ]\n  },\n  {\n   \"id\": 11,\n   \"type\": \"timeseries\",\n   \"title\": \"Dropped\",\n   \"description\": \"Per second, by stage and reason\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (stage, reason) (rate(netguard_dropped_total{cluster=~\\\"$cluster\\\"}[5m])) \u003e 0\",\n     \"legendFormat\": \"{{stage}} {{reason}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 12,\n   \"type\": \"timeseries\",\n   \"title\": \"Memory\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 28,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"bytes\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_process_resident_memory_bytes{cluster=~\\\"$cluster\\\"} and on (instance) netguard_raft_term\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 13,\n   \"type\": \"timeseries\",\n   \"title\": \"Free disk space for data\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 28,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"percentunit\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_data_available_bytes{cluster=~\\\"$cluster\\\"} / netguard_data_size_bytes\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  }\n ]\n}\n"
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-dashboard-detections
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    grafana_dashboard: "1"
data:
  detections.json: "{\n \"uid\": \"netguard-detections\",\n \"title\": \"NetGuard: detections\",\n \"description\": \"Detections, and the resulting decisions.\",\n \"tags\": [\n  \"netguard\"\n ],\n \"schemaVersion\": 39,\n \"version\": 1,\n \"editable\": true,\n \"refresh\": \"30s\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\": \"now\"\n },\n \"links\": [\n  {\n   \"type\": \"dashboards\",\n   \"tags\": [\n    \"netguard\"\n   ],\n   \"title\": \"NetGuard\",\n   \"asDropdown\": true,\n   \"keepTime\": true\n  }\n ],\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"source\",\n    \"label\": \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\": \"cluster\",\n    \"label\": \"Cluster\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info, cluster)\",\n    \"includeAll\": true,\n    \"allValue\": \".*\",\n    \"current\": {\n     \"text\": \"All\",\n     \"value\": \"$__all\"\n    },\n    \"refresh\": 2\n   }\n  ]\n },\n \"panels\": [\n  {\n   \"id\": 1,\n   \"type\": \"stat\",\n   \"title\": \"New decisions in the last minute\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_new_decisions_last_minute{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 2,\n   \"type\": \"stat\",\n   \"title\": \"Limit of new decisions per minute\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 6,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_new_decisions_cap{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 3,\n   \"type\": \"stat\",\n   \"title\": \"Warnings in the last hour\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_coordinator_warnings_total{cluster=~\\\"$cluster\\\"}[1h]))\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 4,\n   \"type\": \"stat\",\n   \"title\": \"Refused proposals in the last hour\",\n   \"description\": \"Because of the allowlist, the never-block list or the policy\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 18,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_coordinator_proposals_total{cluster=~\\\"$cluster\\\",outcome=~\\\"refused|never_block\\\"}[1h]))\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 5,\n   \"type\": \"timeseries\",\n   \"title\": \"Proposals by outcome\",\n   \"description\": \"In 5 minutes\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (outcome) (increase(netguard_coordinator_proposals_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"{{outcome}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 6,\n   \"type\": \"timeseries\",\n   \"title\": \"Decisions by verb and origin\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max by (verb, origin, simulated) (netguard_decisions{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"{{verb}} {{origin}} simulated={{simulated}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 7,\n   \"type\": \"timeseries\",\n   \"title\": \"Evidence records judged\",\n   \"description\": \"Per second\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance) (rate(netguard_coordinator_records_judged_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 8,\n   \"type\": \"timeseries\",\n   \"title\": \"Sources and services in memory\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_coordinator_judge_subjects{cluster=~\\\"$cluster\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 9,\n   \"type\": \"timeseries\",\n   \"title\": \"Warnings about suspicious sources\",\n   \"description\": \"Per second\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(rate(netguard_coordinator_warnings_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"warnings\"\n    }\n   ]\n  },\n  {\n   \"id\": 10,\n   \"type\": \"timeseries\",\n   \"title\": \"Quarantined sensors\",\n   \"description\": \"In an hour, because of invalid evidence records\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_coordinator_sensor_quarantines_total{cluster=~\\\"$cluster\\\"}[1h]))\",\n     \"legendFormat\": \"quarantined\"\n    }\n   ]\n  }\n ]\n}\n"
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-dashboard-enforcement
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    grafana_dashboard: "1"
data:
  enforcement.json: "{\n \"uid\": \"netguard-enforcement\",\n \"title\": \"NetGuard: enforcement\",\n \"description\": \"Decisions in the kernels, and the traffic that they stop.\",\n \"tags\": [\n  \"netguard\"\n ],\n \"schemaVersion\": 39,\n \"version\": 1,\n \"editable\": true,\n \"refresh\": \"30s\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\": \"now\"\n },\n \"links\": [\n  {\n   \"type\": \"dashboards\",\n   \"tags\": [\n    \"netguard\"\n   ],\n   \"title\": \"NetGuard\",\n   \"asDropdown\": true,\n   \"keepTime\": true\n  }\n ],\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"source\",\n    \"label\": \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\": \"cluster\",\n    \"label\": \"Cluster\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info, cluster)\",\n    \"includeAll\": true,\n    \"allValue\": \".*\",\n    \"current\": {\n     \"text\": \"All\",\n     \"value\": \"$__all\"\n    },\n    \"refresh\": 2\n   }\n  ]\n },\n \"panels\": [\n  {\n   \"id\": 1,\n   \"type\": \"stat\",\n   \"title\": \"Decisions that are not effective on all hosts\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"green\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_responder_not_effective{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 2,\n   \"type\": \"stat\",\n   \"title\": \"Hosts on which packets bypass the rules\",\n   \"description\": \"netguard-responder preflight on the host shows the reason\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 6,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"green\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_responder_probe{cluster=~\\\"$cluster\\\",outcome=\\\"unmet\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 3,\n   \"type\": \"stat\",\n   \"title\": \"Withheld blocks\",\n   \"description\": \"Most blocks that one host withholds from its known peers\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"green\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_responder_withheld{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 4,\n   \"type\": \"stat\",\n   \"title\": \"Withheld to protect known peers\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 18,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_responder_withheld{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 5,\n   \"type\": \"timeseries\",\n   \"title\": \"Packets that matched the rules\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"pps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (verb) (deriv(netguard_responder_packets{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"{{verb}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 6,\n   \"type\": \"timeseries\",\n   \"title\": \"Traffic stopped\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"Bps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(rate(netguard_responder_stopped_bytes_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"stopped\"\n    }\n   ]\n  },\n  {\n   \"id\": 7,\n   \"type\": \"timeseries\",\n   \"title\": \"From decision to kernel\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"s\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.5, sum by (le) (rate(netguard_responder_decision_to_effective_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p50\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le) (rate(netguard_responder_decision_to_effective_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p99\"\n    }\n   ]\n  },\n  {\n   \"id\": 8,\n   \"type\": \"timeseries\",\n   \"title\": \"Firewall transactions\",\n   \"description\": \"From the plan to the verification\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"s\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.5, sum by (le) (rate(netguard_responder_apply_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p50\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le) (rate(netguard_responder_apply_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p99\"\n    }\n   ]\n  },\n  {\n   \"id\": 9,\n   \"type\": \"timeseries\",\n   \"title\": \"Firewall changes by other programs\",\n   \"description\": \"Per hour; each change is repaired\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"topk(5, increase(netguard_responder_drift_total{cluster=~\\\"$cluster\\\"}[1h]))\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 10,\n   \"type\": \"timeseries\",\n   \"title\": \"Failed and reverted\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 8,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_responder_transactions_total{cluster=~\\\"$cluster\\\",outcome=\\\"failed\\\"}[5m]))\",\n     \"legendFormat\": \"failed\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_responder_rollbacks_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"reverted\"\n    }\n   ]\n  },\n  {\n   \"id\": 11,\n   \"type\": \"timeseries\",\n   \"title\": \"Requests checked for proxies\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 16,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"reqps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (answer) (rate(netguard_responder_gate_requests_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"{{answer}}\"\n    }\n   ]\n  }\n ]\n}\n"
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-dashboard-fleet
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    grafana_dashboard: "1"
data:
  fleet.json: "{\n \"uid\": \"netguard-fleet\",\n \"title\": \"NetGuard: fleet\",\n \"description\": \"The current protection of every host.\",\n \"tags\": [\n  \"netguard\"\n ],\n \"schemaVersion\": 39,\n \"version\": 1,\n \"editable\": true,\n \"refresh\": \"30s\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\": \"now\"\n },\n \"links\": [\n  {\n   \"type\": \"dashboards\",\n   \"tags\": [\n    \"netguard\"\n   ],\n   \"title\": \"NetGuard\",\n   \"asDropdown\": true,\n   \"keepTime\": true\n  }\n ],\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"source\",\n    \"label\": \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\": \"cluster\",\n    \"label\": \"Cluster\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info, cluster)\",\n    \"includeAll\": true,\n    \"allValue\": \".*\",\n    \"current\": {\n     \"text\": \"All\",\n     \"value\": \"$__all\"\n    },\n    \"refresh\": 2\n   }\n  ]\n },\n \"panels\": [\n  {\n   \"id\": 1,\n   \"type\": \"stat\",\n   \"title\": \"Hosts on which all decisions are effective\",\n   \"description\": \"netguard-admin responders lists the others\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"percentunit\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"red\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_coordinator_responders_effective{cluster=~\\\"$cluster\\\"}) / max(netguard_agents_enrolled{cluster=~\\\"$cluster\\\",role=\\\"responder\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 2,\n   \"type\": \"stat\",\n   \"title\": \"Sensors connected\",\n   \"description\": \"netguard-admin sensors lists the others\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 4,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"percentunit\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"red\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_coordinator_sensors_connected{cluster=~\\\"$cluster\\\"}) / max(netguard_agents_enrolled{cluster=~\\\"$cluster\\\",role=\\\"sensor\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 3,\n   \"type\": \"stat\",\n   \"title\": \"Leader\",\n   \"description\": \"1: there is a leader\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 8,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"red\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_raft_leader_known{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 4,\n   \"type\": \"stat\",\n   \"title\": \"Decisions in force\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(sum by (instance) (netguard_decisions{cluster=~\\\"$cluster\\\",simulated=\\\"false\\\"}))\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 5,\n   \"type\": \"stat\",\n   \"title\": \"Only simulated\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 16,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(sum by (instance) (netguard_decisions{cluster=~\\\"$cluster\\\",simulated=\\\"true\\\"}))\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 6,\n   \"type\": \"timeseries\",\n   \"title\": \"Sensors\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_agents_enrolled{cluster=~\\\"$cluster\\\",role=\\\"sensor\\\"})\",\n     \"legendFormat\": \"enrolled\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_coordinator_sensors_connected{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"connected\"\n    }\n   ]\n  },\n  {\n   \"id\": 7,\n   \"type\": \"timeseries\",\n   \"title\": \"Responders\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_agents_enrolled{cluster=~\\\"$cluster\\\",role=\\\"responder\\\"})\",\n     \"legendFormat\": \"enrolled\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_coordinator_responders_connected{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"connected\"\n    },\n    {\n     \"refId\": \"C\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_coordinator_responders_effective{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"effective\"\n    }\n   ]\n  },\n  {\n   \"id\": 8,\n   \"type\": \"timeseries\",\n   \"title\": \"Packets stopped\",\n   \"description\": \"By decisions, on all hosts\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"pps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(rate(netguard_responder_stopped_packets_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"stopped\"\n    }\n   ]\n  },\n  {\n   \"id\": 9,\n   \"type\": \"timeseries\",\n   \"title\": \"From decision to kernel\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"s\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.5, sum by (le) (rate(netguard_responder_decision_to_effective_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p50\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le) (rate(netguard_responder_decision_to_effective_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p99\"\n    }\n   ]\n  },\n  {\n   \"id\": 10,\n   \"type\": \"timeseries\",\n   \"title\": \"Versions\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"count by (service, version) (netguard_build_info{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"{{service}} {{version}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 11,\n   \"type\": \"timeseries\",\n   \"title\": \"Hours until certificates expire\",\n   \"description\": \"The five that expire first\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"s\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"bottomk(5, netguard_certificate_left_seconds{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  }\n ]\n}\n"
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-dashboard-host
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    grafana_dashboard: "1"
data:
  host.json: "{\n \"uid\": \"netguard-host\",\n \"title\": \"NetGuard: one host\",\n \"description\": \"Sensor and responder of the selected hosts.\",\n \"tags\": [\n  \"netguard\"\n ],\n \"schemaVersion\": 39,\n \"version\": 1,\n \"editable\": true,\n \"refresh\": \"30s\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\": \"now\"\n },\n \"links\": [\n  {\n   \"type\": \"dashboards\",\n   \"tags\": [\n    \"netguard\"\n   ],\n   \"title\": \"NetGuard\",\n   \"asDropdown\": true,\n   \"keepTime\": true\n  }\n ],\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"source\",\n    \"label\": \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\": \"cluster\",\n    \"label\": \"Cluster\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info, cluster)\",\n    \"includeAll\": true,\n    \"allValue\": \".*\",\n    \"current\": {\n     \"text\": \"All\",\n     \"value\": \"$__all\"\n    },\n    \"refresh\": 2\n   },\n   {\n    \"name\": \"instance\",\n    \"label\": \"Host\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info{cluster=~\\\"$cluster\\\"}, instance)\",\n    \"multi\": true,\n    \"includeAll\": false,\n    \"refresh\": 2\n   }\n  ]\n },\n \"panels\": [\n  {\n   \"id\": 1,\n   \"type\": \"stat\",\n   \"title\": \"Interfaces watched\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_sensor_interfaces{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 2,\n   \"type\": \"stat\",\n   \"title\": \"Interfaces selected but not watched\",\n   \"description\": \"netguard-sensor interfaces shows the reason\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 4,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"green\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_sensor_interfaces_unwatched{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 3,\n   \"type\": \"stat\",\n   \"title\": \"Sensor connected\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 8,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"red\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"min(netguard_sensor_connected{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 4,\n   \"type\": \"stat\",\n   \"title\": \"Responder connected\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"red\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"min(netguard_responder_connected{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 5,\n   \"type\": \"stat\",\n   \"title\": \"Decisions that are not effective\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 16,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"green\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_responder_not_effective{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 6,\n   \"type\": \"timeseries\",\n   \"title\": \"Frames\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"pps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance, interface) (rate(netguard_sensor_frames_total{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}[5m]))\",\n     \"legendFormat\": \"{{instance}} {{interface}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 7,\n   \"type\": \"timeseries\",\n   \"title\": \"Traffic\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"Bps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance, interface) (rate(netguard_sensor_captured_bytes_total{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}[5m]))\",\n     \"legendFormat\": \"{{instance}} {{interface}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 8,\n   \"type\": \"timeseries\",\n   \"title\": \"Dropped or excluded\",\n   \"description\": \"Per second. capture.kernel counts packets that the sensor did not see\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance, stage, reason) (rate(netguard_dropped_total{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}[5m])) \u003e 0\",\n     \"legendFormat\": \"{{instance}} {{stage}} {{reason}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 9,\n   \"type\": \"timeseries\",\n   \"title\": \"Flows\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_sensor_flows{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_sensor_flow_emergency{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}\",\n     \"legendFormat\": \"{{instance}} emergency\"\n    }\n   ]\n  },\n  {\n   \"id\": 10,\n   \"type\": \"timeseries\",\n   \"title\": \"Entries in the firewall\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_responder_elements{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 11,\n   \"type\": \"timeseries\",\n   \"title\": \"Packets stopped\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 8,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"pps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance) (rate(netguard_responder_stopped_packets_total{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}[5m]))\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 12,\n   \"type\": \"timeseries\",\n   \"title\": \"Memory\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 16,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"bytes\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_process_resident_memory_bytes{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  }\n ]\n}\n"
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-alerts
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    release: prometheus
data:
  netguard.yaml: |
    # Alert rules for Prometheus. Alerts with `severity: page` need attention at once, those with `severity: ticket` can wait until
    # the next working day.
    #
    # If one Prometheus monitors several clusters, add a label `cluster` to each scrape. Without it, all count as one cluster.
    groups:
      - name: netguard
        rules:
          - alert: NetGuardNoLeader
            expr: max by (cluster) (netguard_raft_leader_known) == 0
            for: 30s
            labels: { severity: page }
            annotations:
              summary: The coordinators have no leader
              description: >-
                No new decisions are made. Existing rules stay in the kernels. Start the coordinators that are down: a majority of
                them is needed (netguard-admin coordinators status).
  
          - alert: NetGuardCoordinatorIsolated
            expr: >-
              min by (cluster, instance) (netguard_raft_leader_known) == 0
              and on (cluster) max by (cluster) (netguard_raft_leader_known) == 1
            for: 1m
            labels: { severity: page }
            annotations:
              summary: The coordinator {{ $labels.instance }} has no connection to the others
              description: >-
                It redirects its agents to another coordinator, and reports that it is not ready. Check the network between the
                coordinators: each must reach port 7444 of the others.
  
          - alert: NetGuardClockOff
            expr: netguard_clock_offset_seconds > 5
            for: 1m
            labels: { severity: ticket }
            annotations:
              summary: The clock of the coordinator {{ $labels.instance }} is off by {{ $value | humanizeDuration }}
              description: >-
                Decisions still end in time, because the clocks of the majority count. Repair the time synchronisation of that host:
                the certificates that it checks or issues depend on its clock.
  
          - alert: NetGuardClocksDisagree
            expr: max by (cluster) (netguard_clocks_agree) == 0
            for: 5m
            labels: { severity: ticket }
            annotations:
              summary: The clocks of the coordinators differ, and no majority of them agrees
              description: >-
                Decisions still end in time, but the displayed times may be wrong. netguard-admin coordinators status shows each clock.
                Repair the time synchronisation of the coordinators' hosts.
  
          - alert: NetGuardLeaderChanges
            expr: max by (cluster) (increase(netguard_raft_leader_changes_total[15m])) > 4
            labels: { severity: ticket }
            annotations:
              summary: The coordinators changed their leader {{ $value | humanize }} times in 15 minutes
              description: >-
                Each change delays decisions by about a second. The usual reason is a slow disk or network: check
                netguard_raft_sync_seconds, or increase raft.heartbeat and raft.election in coordinator.yaml.
  
          - alert: NetGuardSlowDisk
            expr: >-
              histogram_quantile(0.99, sum by (cluster, instance, le) (rate(netguard_raft_sync_seconds_bucket[10m]))) > 0.25
            for: 10m
            labels: { severity: ticket }
            annotations:
              summary: The disk of the coordinator {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync
              description: >-
                A decision takes effect only after a majority has written it to disk. Use disks that sync within some milliseconds
                for the coordinators.
  
          - alert: NetGuardNoCoordinators
            # The alert fires for a cluster if its last coordinator was seen less than a day ago. If no coordinator of any cluster was
            # seen for a day, it fires without a cluster.
            expr: >-
              max by (cluster) (present_over_time(netguard_raft_leader_known[1d]))
              unless max by (cluster) (netguard_raft_leader_known)
              or absent(present_over_time(netguard_raft_leader_known[1d]))
            for: 2m
            labels: { severity: page }
            annotations:
              summary: Prometheus receives no metrics of any coordinator
              description: >-
                All coordinators are down, or Prometheus cannot reach them (port 9443). Without coordinators, no new decisions are
                made, and no other alert about the cluster can fire. Existing rules stay in the kernels. Start the coordinators with
                their disks.
          - alert: NetGuardCoordinatorDown
            expr: max by (cluster) (netguard_raft_members_live) < max by (cluster) (netguard_raft_voters)
            for: 5m
            labels: { severity: ticket }
            annotations:
              summary: A coordinator is down
              description: The others continue, but may have no majority if another one fails. netguard-admin coordinators status shows which one is down.
  
          - alert: NetGuardAgentSilent
            expr: >-
              max by (cluster) (netguard_agents_enrolled{role="sensor"})
              - sum by (cluster) (netguard_coordinator_sensors_connected) > 0
              or max by (cluster) (netguard_agents_enrolled{role="responder"})
              - sum by (cluster) (netguard_coordinator_responders_connected) > 0
            for: 5m
            labels: { severity: ticket }
            annotations:
              summary: '{{ $value }} enrolled agents are not connected'
              description: >-
                netguard-admin sensors and netguard-admin responders list them. A host that is switched off is not counted any more
                after its certificate has expired.
  
          - alert: NetGuardCoverage
            expr: >-
              sum by (cluster) (netguard_coordinator_responders_effective)
              < max by (cluster) (netguard_agents_enrolled{role="responder"})
            for: 5m
            labels: { severity: page }
            annotations:
              summary: Decisions are only effective on {{ $value }} hosts
              description: netguard-admin responders shows on which hosts they are not effective, and why.
  
          - alert: NetGuardServiceUnprotected
            expr: max by (cluster, kind) (netguard_alerts_open{kind=~"(service|log)[.].*"}) > 0
            for: 10m
            labels: { severity: ticket }
            annotations:
              summary: Attackers of a service are not blocked ({{ $labels.kind }})
              description: netguard-admin status names the service or the log, and prints the remedy.
  
          - alert: NetGuardRulesBypassed
            expr: netguard_responder_probe{outcome="unmet"} == 1
            for: 2m
            labels: { severity: page }
            annotations:
              summary: Packets bypass the rules on {{ $labels.instance }}
              description: Another rule accepts them earlier. netguard-responder preflight on that host shows which.
  
          - alert: NetGuardLag
            expr: >-
              histogram_quantile(0.99, sum by (cluster, le)
              (rate(netguard_responder_decision_to_effective_seconds_bucket[5m]))) > 1
            for: 5m
            labels: { severity: ticket }
            annotations:
              summary: Decisions take {{ $value | humanizeDuration }} to reach the kernels
              description: >-
                About 50 milliseconds are usual. Check for busy hosts, clocks that differ, and other programs that hold the lock of
                the firewall.
  
          - alert: NetGuardSensorBlind
            expr: max by (cluster, instance) (netguard_sensor_blind) == 1
            for: 1m
            labels: { severity: ticket }
            annotations:
              summary: The sensor on {{ $labels.instance }} loses packets
              description: >-
                It misses more than one frame in a thousand. Give it more threads (capture.workers), or exclude traffic that need
                not be watched (capture.filter).
  
          - alert: NetGuardEvidenceLost
            expr: sum by (cluster, instance, stage, reason) (increase(netguard_dropped_total{stage=~"uplink|judging"}[10m])) > 0
            for: 5m
            labels: { severity: ticket }
            annotations:
              summary: Evidence is lost at {{ $labels.instance }} ({{ $labels.stage }}, {{ $labels.reason }})
              description: Coordinators are slow, or could not be reached for minutes. Check netguard-admin status.
  
          - alert: NetGuardJudgeOverloaded
            # A quarter of the queue's capacity. Normally the queue is empty within milliseconds.
            expr: netguard_coordinator_judge_queue > 1024
            for: 1m
            labels: { severity: page }
            annotations:
              summary: The coordinator {{ $labels.instance }} cannot evaluate evidence fast enough
              description: >-
                {{ $value }} batches are waiting. Decisions are late, and evidence will be lost soon. Add a coordinator or a processor.
  
          - alert: NetGuardDetectionStorm
            expr: >-
              sum by (cluster) (rate(netguard_coordinator_proposals_total{outcome="committed"}[5m])) * 60
              > 0.5 * max by (cluster) (netguard_new_decisions_cap)
            for: 5m
            labels: { severity: page }
            annotations:
              summary: '{{ $value | humanize }} decisions per minute'
              description: >-
                This is a large attack, or ordinary traffic that resembles one. netguard-admin blocklist and explain show which.
                netguard-admin policy apply --mode simulate stops the enforcement of automatic decisions.
  
          - alert: NetGuardCapReached
            expr: max by (cluster) (netguard_new_decisions_last_minute) >= max by (cluster) (netguard_new_decisions_cap)
            labels: { severity: page }
            annotations:
              summary: New automatic decisions are only simulated, because there are too many
              description: >-
                {{ $value }} decisions were made within a minute, which is the limit of the policy (max_new_decisions_per_minute).
                Further ones are only simulated.
  
          - alert: NetGuardBlocksWithheld
            expr: netguard_responder_condition{condition="decisions.withheld"} == 1
            labels: { severity: page }
            annotations:
              summary: Blocks would cut off many known peers of {{ $labels.instance }}, which spares them for ten minutes
              description: netguard-admin status names the blocks. If they are wrong, netguard-admin unblock lifts them.
  
          - alert: NetGuardDisk
            expr: netguard_data_available_bytes < 0.1 * netguard_data_size_bytes
            for: 5m
            labels: { severity: ticket }
            annotations:
              summary: '{{ $value | humanize1024 }}B of disk space are left for the data of {{ $labels.instance }}'
              description: A coordinator with a full disk stops serving until there is free space.
  
          - alert: NetGuardCertificateExpires
            # Certificates of agents are valid for 24 h and are renewed when 10 to 14 h are left.
            expr: netguard_certificate_left_seconds < 8 * 3600
            for: 5m
            labels: { severity: ticket }
            annotations:
              summary: The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
              description: It should have been renewed by now. The log shows the reason, which is often the host's clock.
---
# Source: netguard/templates/relay/relay.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-relay
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: relay
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
data:
  relay.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    data_dir: /var/lib/netguard/relay
    outputs:
      - password_file: /etc/netguard/secrets/search
        to: opensearch
        url: https://search.example:9200
        user: netguard
      - path: s3://lake/security
        to: parquet
        use_role: true
    alerts:
      - to: slack
        url_file: /etc/netguard/secrets/slack
    heartbeat: {"url_file":"/etc/netguard/secrets/heartbeat"}
    telemetry:
      log: "info,netguard_coordinator=debug"
      log_format: text
      otlp_endpoint: "http://otel-collector.observability.svc:4317"
      sample: 0.01
---
# Source: netguard/templates/coordinator/access.yaml
# In the whole cluster, coordinators check the tokens of pods, and keep a map of addresses and names.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netguard-netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
rules:
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [""]
    resources: [namespaces, nodes, pods, services]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  # A pod that scans gets an Event.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# Source: netguard/templates/coordinator/login.yaml
# For `netguard login`, coordinators read a user's request, ask for that user's role, and answer only their own requests.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netguard-netguard-system-signer
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
rules:
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests]
    verbs: [get]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests/approval, certificatesigningrequests/status]
    verbs: [patch]
  - apiGroups: [certificates.k8s.io]
    resources: [signers]
    resourceNames: [netguard.io/netguard-system.netguard]
    verbs: [approve, sign]
---
# Source: netguard/templates/coordinator/login.yaml
# Bind it with a ClusterRoleBinding to the users and groups that are to be operators of NetGuard.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netguard-netguard-system-operator
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
rules:
  - apiGroups: [netguard.io]
    resources: [fleets]
    resourceNames: [netguard-system.netguard]
    verbs: [operate]
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [netguard-ca]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [netguard]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get]
  # A WebSocket begins with GET, and newer API servers also require `create` for it.
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get, create]
---
# Source: netguard/templates/coordinator/login.yaml
# Bind it with a ClusterRoleBinding to the users and groups that are to be owners of NetGuard.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netguard-netguard-system-owner
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
rules:
  - apiGroups: [netguard.io]
    resources: [fleets]
    resourceNames: [netguard-system.netguard]
    verbs: [own]
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [netguard-ca]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [netguard]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get]
  # A WebSocket begins with GET, and newer API servers also require `create` for it.
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get, create]
---
# Source: netguard/templates/coordinator/login.yaml
# Bind it with a ClusterRoleBinding to the users and groups that are to be viewers of NetGuard.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netguard-netguard-system-viewer
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
rules:
  - apiGroups: [netguard.io]
    resources: [fleets]
    resourceNames: [netguard-system.netguard]
    verbs: [view]
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [netguard-ca]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [netguard]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get]
  # A WebSocket begins with GET, and newer API servers also require `create` for it.
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get, create]
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: netguard-netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: netguard-netguard-system
subjects:
  - kind: ServiceAccount
    name: netguard
    namespace: netguard-system
---
# Source: netguard/templates/coordinator/login.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: netguard-netguard-system-signer
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: netguard-netguard-system-signer
subjects:
  - kind: ServiceAccount
    name: netguard
    namespace: netguard-system
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netguard-coordinator
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
rules:
  # The CA certificate is published in a ConfigMap. `create` cannot be limited to a name.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [netguard-ca]
    verbs: [get, patch]
  # A coordinator that is stopped reads here whether its pod will be started again.
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [netguard]
    verbs: [get]
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netguard-coordinator
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
rules:
  # The CA certificate is published in a ConfigMap. `create` cannot be limited to a name.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [netguard-ca]
    verbs: [get, patch]
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netguard-coordinator
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netguard-coordinator
subjects:
  - kind: ServiceAccount
    name: netguard
    namespace: netguard-system
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netguard-coordinator
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netguard-coordinator
subjects:
  - kind: ServiceAccount
    name: netguard
    namespace: netguard-system
---
# Source: netguard/templates/agents/responder.yaml
apiVersion: v1
kind: Service
metadata:
  name: netguard-forward-auth
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  internalTrafficPolicy: Local
  # A responder without coordinators is not ready, but still answers.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
  ports:
    - name: https
      port: 9446
    # The same listener. Istio speaks HTTP/2 only to a port that declares it.
    - name: grpc
      appProtocol: grpc
      port: 50051
      targetPort: 9446
---
# Source: netguard/templates/console/network.yaml
apiVersion: v1
kind: Service
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
  ports:
    - name: https
      port: 7445
      targetPort: console
---
# Source: netguard/templates/coordinator/external.yaml
# A Service of its own, so that the port for bouncers stays inside the cluster.
apiVersion: v1
kind: Service
metadata:
  name: netguard-external
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
  annotations:
    networking.gke.io/load-balancer-type: Internal
spec:
  type: LoadBalancer
  externalTrafficPolicy: Cluster
  loadBalancerSourceRanges: ["198.51.100.0/24"]
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
  ports:
    - name: agents
      port: 443
      targetPort: agents
      nodePort: 30743
---
# Source: netguard/templates/coordinator/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
  ports:
    - name: agents
      port: 7443
      targetPort: agents
    - name: bouncers
      port: 8080
      targetPort: bouncers
---
# Source: netguard/templates/coordinator/services.yaml
# Each coordinator has a name even before it is ready, because the coordinators need each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: netguard-peers
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
  ports:
    - name: agents
      port: 7443
      targetPort: agents
    - name: peers
      port: 7444
      targetPort: peers
---
# Source: netguard/templates/decoy/network.yaml
apiVersion: v1
kind: Service
metadata:
  name: netguard-decoy
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: decoy
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  type: NodePort
  # Otherwise the decoy would take a node for the source.
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: decoy
  ports:
    - name: tcp-2323
      port: 2323
    - name: tcp-22
      port: 22
    - name: tcp-23
      port: 23
    - name: tcp-21
      port: 21
    - name: tcp-80
      port: 80
    - name: tcp-443
      port: 443
    - name: tcp-3306
      port: 3306
    - name: tcp-445
      port: 445
    - name: tcp-502
      port: 502
    - name: tcp-2222
      port: 2222
---
# Source: netguard/templates/agents/responder.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: netguard-responder
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: responder
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 20%
  template:
    metadata:
      labels:
        app.kubernetes.io/component: responder
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        cost-center: security
        helm.sh/chart: netguard-0.6.0
        team: platform
      annotations:
        checksum/config: 2e9b4a7e1fc537cd43180830f8eeb67c3d1bb45bfc733c94de461da3cbd811ac
        example.com/owner: platform
        example.com/role: responder
    spec:
      serviceAccountName: netguard-responder
      automountServiceAccountToken: false
      imagePullSecrets:
        - name: registry
      priorityClassName: system-node-critical
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      terminationGracePeriodSeconds: 15
      securityContext:
        # Only root can use an added capability. All others are dropped.
        runAsUser: 0
        seccompProfile:
          type: RuntimeDefault
        seLinuxOptions:
          type: spc_t
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - operator: Exists
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: eks.amazonaws.com/compute-type
                operator: NotIn
                values:
                - fargate
      initContainers:
        - name: enroll
          image: registry.example:5000/security/netguard@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
          imagePullPolicy: Always
          command: [/usr/bin/netguard-responder, enroll]
          args:
            - --data-dir=/var/lib/netguard/responder
            - --server=netguard.netguard-system.svc:7443
            - --service-account-token=/var/run/secrets/netguard/token
            - --ca=/etc/netguard/cluster/ca.pem
            - --wait=10m
          resources:
            limits:
              memory: 384Mi
            requests:
              cpu: 20m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/responder
            - name: identity
              mountPath: /var/lib/netguard/responder/identity
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            - name: cluster
              mountPath: /etc/netguard/cluster
              readOnly: true
      containers:
        - name: responder
          image: registry.example:5000/security/netguard@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
          imagePullPolicy: Always
          command: [/usr/bin/netguard-responder]
          args: [run, --config=/etc/netguard/responder.yaml]
          env:
            - {name: NETGUARD_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NETGUARD_POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NETGUARD_POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: NETGUARD_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - name: HOST_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: NETGUARD_RESPONDER_METRICS
              value: "$(HOST_IP):9445"
            - name: TZ
              value: Europe/Berlin
          ports:
            - name: metrics
              containerPort: 9445
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 384Mi
            requests:
              cpu: 20m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [NET_ADMIN, BPF]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/responder
            - name: identity
              mountPath: /var/lib/netguard/responder/identity
            - name: run
              mountPath: /run/netguard
            - name: config
              mountPath: /etc/netguard/responder.yaml
              subPath: responder.yaml
              readOnly: true
            # The sessions of users who are logged in to the node by SSH. Their addresses are never blocked there.
            - name: sessions
              mountPath: /run/systemd/sessions
              readOnly: true
            # The control groups of the node, to name the unit or container behind suspicious traffic.
            - name: cgroup
              mountPath: /host/cgroup
              readOnly: true
            - mountPath: /etc/company
              name: company
              readOnly: true
      volumes:
        - name: data
          hostPath:
            path: /var/lib/netguard/responder
            type: DirectoryOrCreate
        # The key is deleted with the pod. The next pod enrols again under the name of the node.
        - name: identity
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: run
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: config
          configMap:
            name: netguard-responder
        - name: sessions
          hostPath:
            path: /run/systemd/sessions
        - name: cgroup
          hostPath:
            path: /sys/fs/cgroup
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        - name: cluster
          configMap:
            name: netguard-ca
        - configMap:
            name: netguard-authorities
            optional: true
          name: company
---
# Source: netguard/templates/agents/sensor.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: netguard-sensor
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: sensor
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/component: sensor
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        cost-center: security
        helm.sh/chart: netguard-0.6.0
        team: platform
      annotations:
        checksum/config: 12bd6fc02b970facac4c9f4616f8f7a49ca6badeb8e99876ab6ee02169a6359b
        example.com/owner: platform
        example.com/role: sensor
    spec:
      serviceAccountName: netguard-sensor
      automountServiceAccountToken: false
      imagePullSecrets:
        - name: registry
      priorityClassName: system-node-critical
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      terminationGracePeriodSeconds: 15
      securityContext:
        # Only root can use an added capability. All others are dropped.
        runAsUser: 0
        seccompProfile:
          type: RuntimeDefault
        seLinuxOptions:
          type: spc_t
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - operator: Exists
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: eks.amazonaws.com/compute-type
                operator: NotIn
                values:
                - fargate
      initContainers:
        - name: enroll
          image: registry.example:5000/security/netguard@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
          imagePullPolicy: Always
          command: [/usr/bin/netguard-sensor, enroll]
          args:
            - --data-dir=/var/lib/netguard/sensor
            - --server=netguard.netguard-system.svc:7443
            - --service-account-token=/var/run/secrets/netguard/token
            - --ca=/etc/netguard/cluster/ca.pem
            - --wait=10m
          resources:
            limits:
              memory: 448Mi
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/sensor
            - name: identity
              mountPath: /var/lib/netguard/sensor/identity
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            - name: cluster
              mountPath: /etc/netguard/cluster
              readOnly: true
      containers:
        - name: sensor
          image: registry.example:5000/security/netguard@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
          imagePullPolicy: Always
          command: [/usr/bin/netguard-sensor]
          args: [run, --config=/etc/netguard/sensor.yaml]
          env:
            - {name: NETGUARD_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NETGUARD_POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NETGUARD_POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: NETGUARD_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - name: HOST_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: NETGUARD_SENSOR_METRICS
              value: "$(HOST_IP):9444"
            - name: TZ
              value: Europe/Berlin
          ports:
            - name: metrics
              containerPort: 9444
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 448Mi
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [NET_RAW]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/sensor
            - name: identity
              mountPath: /var/lib/netguard/sensor/identity
            - name: run
              mountPath: /run/netguard
            - name: config
              mountPath: /etc/netguard/sensor.yaml
              subPath: sensor.yaml
              readOnly: true
            - name: pod-logs
              mountPath: "/var/log/pods"
              readOnly: true
            - name: pod-networks
              mountPath: "/var/lib/cni/results"
              readOnly: true
            - mountPath: /etc/company
              name: company
              readOnly: true
      volumes:
        - name: pod-logs
          hostPath:
            path: "/var/log/pods"
            type: DirectoryOrCreate
        - name: pod-networks
          hostPath:
            path: "/var/lib/cni/results"
            type: DirectoryOrCreate
        - name: data
          hostPath:
            path: /var/lib/netguard/sensor
            type: DirectoryOrCreate
        # The key is deleted with the pod. The next pod enrols again under the name of the node.
        - name: identity
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: run
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: config
          configMap:
            name: netguard-sensor
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        - name: cluster
          configMap:
            name: netguard-ca
        - configMap:
            name: netguard-authorities
            optional: true
          name: company
---
# Source: netguard/templates/console/console.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: console
  template:
    metadata:
      labels:
        app.kubernetes.io/component: console
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        cost-center: security
        helm.sh/chart: netguard-0.6.0
        team: platform
      annotations:
        checksum/config: fd236740b4e4aad338507f1f570b5c2f470431a975501bbe2d0767ebc55f8c37
        example.com/owner: platform
    spec:
      serviceAccountName: netguard-console
      automountServiceAccountToken: false
      imagePullSecrets:
        - name: registry
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - effect: NoSchedule
          key: node-role.kubernetes.io/control-plane
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: eks.amazonaws.com/compute-type
                operator: NotIn
                values:
                - fargate
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: console
                  app.kubernetes.io/instance: netguard
                  app.kubernetes.io/name: netguard
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: console
          image: registry.example:5000/security/netguard@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
          imagePullPolicy: Always
          command: [/usr/bin/netguard-console]
          # The console enrols when it starts.
          args:
            - run
            - --config=/etc/netguard/console.yaml
            - --service-account-token=/var/run/secrets/netguard/token
            - --ca=/etc/netguard/cluster/ca.pem
          env:
            - name: TZ
              value: Europe/Berlin
          ports:
            - name: console
              containerPort: 7445
            - name: metrics
              containerPort: 9448
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # It answers until the ingress controllers know that it stops.
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 20m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/console
            - name: config
              mountPath: /etc/netguard/console.yaml
              subPath: console.yaml
              readOnly: true
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            - name: cluster
              mountPath: /etc/netguard/cluster
              readOnly: true
            - name: certificate
              mountPath: /etc/netguard/certificate
              readOnly: true
            - name: secrets
              mountPath: /etc/netguard/secrets
              readOnly: true
            - mountPath: /etc/company
              name: company
              readOnly: true
      volumes:
        # The key is deleted with the pod. The next pod enrols again.
        - name: data
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: config
          configMap:
            name: netguard-console
        - name: certificate
          secret:
            secretName: netguard-console-certificate
            defaultMode: 0440
        - name: secrets
          secret:
            secretName: netguard-model
            defaultMode: 0440
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        - name: cluster
          configMap:
            name: netguard-ca
        - configMap:
            name: netguard-authorities
            optional: true
          name: company
---
# Source: netguard/templates/coordinator/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  serviceName: netguard-peers
  replicas: 5
  # After a power failure, a majority must have started before any coordinator becomes ready.
  podManagementPolicy: Parallel
  # A coordinator that has left the cluster must not return with its old disk.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Delete
  minReadySeconds: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: coordinator
  template:
    metadata:
      labels:
        app.kubernetes.io/component: coordinator
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        cost-center: security
        helm.sh/chart: netguard-0.6.0
        team: platform
      annotations:
        checksum/config: fc4ed37d08e8d01db674c5c456f1cc1dd6ebe3bbc5764aa48a882d1fab32768e
        example.com/owner: platform
    spec:
      serviceAccountName: netguard
      imagePullSecrets:
        - name: registry
      priorityClassName: system-cluster-critical
      # Leaving the cluster takes up to 45 s, and stopping up to 10 s.
      terminationGracePeriodSeconds: 75
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
        # With Always, every start would make the private keys readable for the group.
        fsGroupChangePolicy: OnRootMismatch
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: netguard
              app.kubernetes.io/instance: netguard
              app.kubernetes.io/component: coordinator
      nodeSelector:
        kubernetes.io/os: linux
        node-role.kubernetes.io/control-plane: ""
      tolerations:
        - effect: NoSchedule
          key: node-role.kubernetes.io/control-plane
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: eks.amazonaws.com/compute-type
                operator: NotIn
                values:
                - fargate
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/component: coordinator
                app.kubernetes.io/instance: netguard
                app.kubernetes.io/name: netguard
            topologyKey: kubernetes.io/hostname
      containers:
        - name: coordinator
          image: registry.example:5000/security/netguard@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
          imagePullPolicy: Always
          command: [/usr/bin/netguard-coordinator]
          args: [run, --config=/etc/netguard/coordinator.yaml]
          env:
            - {name: NETGUARD_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NETGUARD_POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NETGUARD_POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: NETGUARD_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: NETGUARD_ADVERTISE_AGENTS
              value: $(POD_NAME).netguard-peers.netguard-system.svc:7443
            - name: NETGUARD_ADVERTISE_PEERS
              value: $(POD_NAME).netguard-peers.netguard-system.svc:7444
            # This is for `kubectl exec … netguard-admin`.
            - name: NETGUARD_IDENTITY
              value: /var/lib/netguard/coordinator/owner
            - name: TZ
              value: Europe/Berlin
          ports:
            - name: agents
              containerPort: 7443
            - name: peers
              containerPort: 7444
            - name: health
              containerPort: 9443
            - name: bouncers
              containerPort: 8080
          # A coordinator answers after it has joined, and it may have to wait for the first pod.
          startupProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/netguard-coordinator, leave, --config=/etc/netguard/coordinator.yaml]
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard
            - name: config
              mountPath: /etc/netguard/coordinator.yaml
              subPath: coordinator.yaml
              readOnly: true
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            - name: bouncers
              mountPath: /etc/netguard/bouncers
              readOnly: true
            - name: secrets
              mountPath: /etc/netguard/secrets
              readOnly: true
            - name: feeds
              mountPath: /etc/netguard/feeds
              readOnly: true
            - name: geoip
              mountPath: /var/lib/geoip
              readOnly: true
            - mountPath: /etc/company
              name: company
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: netguard
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        - name: bouncers
          secret:
            secretName: netguard-bouncers
        - name: secrets
          secret:
            secretName: netguard-sign-in
            defaultMode: 0440
        - name: feeds
          secret:
            secretName: netguard-feeds
            defaultMode: 0440
            # Without it, only the feeds that need it fail.
            optional: true
        - name: geoip
          persistentVolumeClaim:
            claimName: geoip
            readOnly: true
        - configMap:
            name: netguard-authorities
            optional: true
          name: company
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: fast
        resources:
          requests:
            storage: 10Gi
---
# Source: netguard/templates/decoy/decoy.yaml
# A decoy that is replaced keeps its name, and with its volume its persona, its host keys and its records.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: netguard-decoy
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: decoy
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  serviceName: netguard-decoy
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: decoy
  template:
    metadata:
      labels:
        app.kubernetes.io/component: decoy
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        cost-center: security
        helm.sh/chart: netguard-0.6.0
        team: platform
      annotations:
        checksum/config: b40a734a5194349ce7b4aaa17eee86f14a4a8c9bcde0ddc45856ea95720be3b5
        example.com/role: decoy
    spec:
      serviceAccountName: netguard-decoy
      automountServiceAccountToken: false
      imagePullSecrets:
        - name: registry
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
        fsGroupChangePolicy: OnRootMismatch
        # Low ports need no capability then. Every level of the Pod Security Standards allows this.
        sysctls:
          - name: net.ipv4.ip_unprivileged_port_start
            value: "0"
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: eks.amazonaws.com/compute-type
                operator: NotIn
                values:
                - fargate
      containers:
        - name: decoy
          image: registry.example:5000/security/netguard@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
          imagePullPolicy: Always
          command: [/usr/bin/netguard-decoy]
          # The decoy enrols when it starts.
          args:
            - run
            - --config=/etc/netguard/decoy.yaml
            - --service-account-token=/var/run/secrets/netguard/token
            - --ca=/etc/netguard/cluster/ca.pem
          env:
            - name: NETGUARD_DECOY_METRICS
              value: "[::]:9447"
            - name: TZ
              value: Europe/Berlin
          ports:
            - name: tcp-2323
              containerPort: 2323
            - name: tcp-22
              containerPort: 22
            - name: tcp-23
              containerPort: 23
            - name: tcp-21
              containerPort: 21
            - name: tcp-80
              containerPort: 80
            - name: tcp-443
              containerPort: 443
            - name: tcp-3306
              containerPort: 3306
            - name: tcp-445
              containerPort: 445
            - name: tcp-502
              containerPort: 502
            - name: tcp-2222
              containerPort: 2222
            - name: metrics
              containerPort: 9447
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 768Mi
            requests:
              cpu: 20m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard
            - name: config
              mountPath: /etc/netguard/decoy.yaml
              subPath: decoy.yaml
              readOnly: true
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            - name: cluster
              mountPath: /etc/netguard/cluster
              readOnly: true
            - mountPath: /etc/company
              name: company
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: netguard-decoy
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        - name: cluster
          configMap:
            name: netguard-ca
        - configMap:
            name: netguard-authorities
            optional: true
          name: company
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi
---
# Source: netguard/templates/relay/relay.yaml
# A relay that is replaced keeps its name, under which it is enrolled.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: netguard-relay
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: relay
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  serviceName: netguard-relay
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: relay
  template:
    metadata:
      labels:
        app.kubernetes.io/component: relay
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        cost-center: security
        helm.sh/chart: netguard-0.6.0
        team: platform
      annotations:
        checksum/config: 36a66725408712138aced98fd0ac4ed0c39a3d768a650c9194a79d3a731873b2
        example.com/owner: platform
    spec:
      serviceAccountName: netguard-relay
      automountServiceAccountToken: false
      imagePullSecrets:
        - name: registry
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - effect: NoSchedule
          key: node-role.kubernetes.io/control-plane
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: eks.amazonaws.com/compute-type
                operator: NotIn
                values:
                - fargate
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: relay
                  app.kubernetes.io/instance: netguard
                  app.kubernetes.io/name: netguard
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: relay
          image: registry.example:5000/security/netguard@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
          imagePullPolicy: Always
          command: [/usr/bin/netguard-relay]
          # The relay enrols when it starts.
          args:
            - run
            - --config=/etc/netguard/relay.yaml
            - --service-account-token=/var/run/secrets/netguard/token
            - --ca=/etc/netguard/cluster/ca.pem
          env:
            - name: NETGUARD_RELAY_METRICS
              value: "[::]:9449"
            - name: TZ
              value: Europe/Berlin
          ports:
            - name: metrics
              containerPort: 9449
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/relay
            # Files for a bucket are written here first.
            - name: temporary
              mountPath: /tmp
            - name: config
              mountPath: /etc/netguard/relay.yaml
              subPath: relay.yaml
              readOnly: true
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            - name: cluster
              mountPath: /etc/netguard/cluster
              readOnly: true
            - name: secrets
              mountPath: /etc/netguard/secrets
              readOnly: true
            - mountPath: /etc/company
              name: company
              readOnly: true
      volumes:
        # The key is deleted with the pod. The next pod enrols again.
        - name: data
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: temporary
          emptyDir: {}
        - name: config
          configMap:
            name: netguard-relay
        - name: secrets
          secret:
            secretName: netguard-targets
            defaultMode: 0440
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        - name: cluster
          configMap:
            name: netguard-ca
        - configMap:
            name: netguard-authorities
            optional: true
          name: company
---
# Source: netguard/templates/console/network.yaml
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
  annotations:
    nginx.ingress.kubernetes.io/backend-protocol: HTTPS
spec:
  ingressClassName: nginx
  tls:
    - hosts: [netguard.example.org]
      secretName: netguard-example-org
  rules:
    - host: netguard.example.org
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: netguard-console
                port:
                  name: https
---
# Source: netguard/templates/coordinator/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: netguard-bouncers
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
spec:
  secretName: netguard-bouncers
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  usages: [server auth]
  dnsNames:
    - netguard.netguard-system.svc
    - netguard.netguard-system.svc.cluster.local
    - netguard.example.com
  issuerRef:
    group: cert-manager.io
    kind: Issuer
    name: internal
---
# Source: netguard/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netguard-coordinator
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    release: prometheus
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: coordinator
  podMetricsEndpoints:
    - port: health
      interval: 15s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
---
# Source: netguard/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netguard-relay
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: relay
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    release: prometheus
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: relay
  podMetricsEndpoints:
    - port: metrics
      interval: 15s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
---
# Source: netguard/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    release: prometheus
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: console
  podMetricsEndpoints:
    - port: metrics
      interval: 15s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
---
# Source: netguard/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netguard-decoy
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: decoy
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    release: prometheus
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: decoy
  podMetricsEndpoints:
    - port: metrics
      interval: 15s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
---
# Source: netguard/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netguard-sensor
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    release: prometheus
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: sensor
  podMetricsEndpoints:
    - port: metrics
      interval: 15s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
---
# Source: netguard/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netguard-responder
  namespace: security-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    release: prometheus
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: responder
  podMetricsEndpoints:
    - port: metrics
      interval: 15s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: netguard-netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
    release: prometheus
spec:
  # Alert rules for Prometheus. Alerts with `severity: page` need attention at once, those with `severity: ticket` can wait until
  # the next working day.
  #
  # If one Prometheus monitors several clusters, add a label `cluster` to each scrape. Without it, all count as one cluster.
  groups:
    - name: netguard
      rules:
        - alert: NetGuardNoLeader
          expr: max by (cluster) (netguard_raft_leader_known) == 0
          for: 30s
          labels: { severity: page }
          annotations:
            summary: The coordinators have no leader
            description: >-
              No new decisions are made. Existing rules stay in the kernels. Start the coordinators that are down: a majority of
              them is needed (netguard-admin coordinators status).
  
        - alert: NetGuardCoordinatorIsolated
          expr: >-
            min by (cluster, instance) (netguard_raft_leader_known) == 0
            and on (cluster) max by (cluster) (netguard_raft_leader_known) == 1
          for: 1m
          labels: { severity: page }
          annotations:
            summary: The coordinator {{ $labels.instance }} has no connection to the others
            description: >-
              It redirects its agents to another coordinator, and reports that it is not ready. Check the network between the
              coordinators: each must reach port 7444 of the others.
  
        - alert: NetGuardClockOff
          expr: netguard_clock_offset_seconds > 5
          for: 1m
          labels: { severity: ticket }
          annotations:
            summary: The clock of the coordinator {{ $labels.instance }} is off by {{ $value | humanizeDuration }}
            description: >-
              Decisions still end in time, because the clocks of the majority count. Repair the time synchronisation of that host:
              the certificates that it checks or issues depend on its clock.
  
        - alert: NetGuardClocksDisagree
          expr: max by (cluster) (netguard_clocks_agree) == 0
          for: 5m
          labels: { severity: ticket }
          annotations:
            summary: The clocks of the coordinators differ, and no majority of them agrees
            description: >-
              Decisions still end in time, but the displayed times may be wrong. netguard-admin coordinators status shows each clock.
              Repair the time synchronisation of the coordinators' hosts.
  
        - alert: NetGuardLeaderChanges
          expr: max by (cluster) (increase(netguard_raft_leader_changes_total[15m])) > 4
          labels: { severity: ticket }
          annotations:
            summary: The coordinators changed their leader {{ $value | humanize }} times in 15 minutes
            description: >-
              Each change delays decisions by about a second. The usual reason is a slow disk or network: check
              netguard_raft_sync_seconds, or increase raft.heartbeat and raft.election in coordinator.yaml.
  
        - alert: NetGuardSlowDisk
          expr: >-
            histogram_quantile(0.99, sum by (cluster, instance, le) (rate(netguard_raft_sync_seconds_bucket[10m]))) > 0.25
          for: 10m
          labels: { severity: ticket }
          annotations:
            summary: The disk of the coordinator {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync
            description: >-
              A decision takes effect only after a majority has written it to disk. Use disks that sync within some milliseconds
              for the coordinators.
  
        - alert: NetGuardNoCoordinators
          # The alert fires for a cluster if its last coordinator was seen less than a day ago. If no coordinator of any cluster was
          # seen for a day, it fires without a cluster.
          expr: >-
            max by (cluster) (present_over_time(netguard_raft_leader_known[1d]))
            unless max by (cluster) (netguard_raft_leader_known)
            or absent(present_over_time(netguard_raft_leader_known[1d]))
          for: 2m
          labels: { severity: page }
          annotations:
            summary: Prometheus receives no metrics of any coordinator
            description: >-
              All coordinators are down, or Prometheus cannot reach them (port 9443). Without coordinators, no new decisions are
              made, and no other alert about the cluster can fire. Existing rules stay in the kernels. Start the coordinators with
              their disks.
        - alert: NetGuardCoordinatorDown
          expr: max by (cluster) (netguard_raft_members_live) < max by (cluster) (netguard_raft_voters)
          for: 5m
          labels: { severity: ticket }
          annotations:
            summary: A coordinator is down
            description: The others continue, but may have no majority if another one fails. netguard-admin coordinators status shows which one is down.
  
        - alert: NetGuardAgentSilent
          expr: >-
            max by (cluster) (netguard_agents_enrolled{role="sensor"})
            - sum by (cluster) (netguard_coordinator_sensors_connected) > 0
            or max by (cluster) (netguard_agents_enrolled{role="responder"})
            - sum by (cluster) (netguard_coordinator_responders_connected) > 0
          for: 5m
          labels: { severity: ticket }
          annotations:
            summary: '{{ $value }} enrolled agents are not connected'
            description: >-
              netguard-admin sensors and netguard-admin responders list them. A host that is switched off is not counted any more
              after its certificate has expired.
  
        - alert: NetGuardCoverage
          expr: >-
            sum by (cluster) (netguard_coordinator_responders_effective)
            < max by (cluster) (netguard_agents_enrolled{role="responder"})
          for: 5m
          labels: { severity: page }
          annotations:
            summary: Decisions are only effective on {{ $value }} hosts
            description: netguard-admin responders shows on which hosts they are not effective, and why.
  
        - alert: NetGuardServiceUnprotected
          expr: max by (cluster, kind) (netguard_alerts_open{kind=~"(service|log)[.].*"}) > 0
          for: 10m
          labels: { severity: ticket }
          annotations:
            summary: Attackers of a service are not blocked ({{ $labels.kind }})
            description: netguard-admin status names the service or the log, and prints the remedy.
  
        - alert: NetGuardRulesBypassed
          expr: netguard_responder_probe{outcome="unmet"} == 1
          for: 2m
          labels: { severity: page }
          annotations:
            summary: Packets bypass the rules on {{ $labels.instance }}
            description: Another rule accepts them earlier. netguard-responder preflight on that host shows which.
  
        - alert: NetGuardLag
          expr: >-
            histogram_quantile(0.99, sum by (cluster, le)
            (rate(netguard_responder_decision_to_effective_seconds_bucket[5m]))) > 1
          for: 5m
          labels: { severity: ticket }
          annotations:
            summary: Decisions take {{ $value | humanizeDuration }} to reach the kernels
            description: >-
              About 50 milliseconds are usual. Check for busy hosts, clocks that differ, and other programs that hold the lock of
              the firewall.
  
        - alert: NetGuardSensorBlind
          expr: max by (cluster, instance) (netguard_sensor_blind) == 1
          for: 1m
          labels: { severity: ticket }
          annotations:
            summary: The sensor on {{ $labels.instance }} loses packets
            description: >-
              It misses more than one frame in a thousand. Give it more threads (capture.workers), or exclude traffic that need
              not be watched (capture.filter).
  
        - alert: NetGuardEvidenceLost
          expr: sum by (cluster, instance, stage, reason) (increase(netguard_dropped_total{stage=~"uplink|judging"}[10m])) > 0
          for: 5m
          labels: { severity: ticket }
          annotations:
            summary: Evidence is lost at {{ $labels.instance }} ({{ $labels.stage }}, {{ $labels.reason }})
            description: Coordinators are slow, or could not be reached for minutes. Check netguard-admin status.
  
        - alert: NetGuardJudgeOverloaded
          # A quarter of the queue's capacity. Normally the queue is empty within milliseconds.
          expr: netguard_coordinator_judge_queue > 1024
          for: 1m
          labels: { severity: page }
          annotations:
            summary: The coordinator {{ $labels.instance }} cannot evaluate evidence fast enough
            description: >-
              {{ $value }} batches are waiting. Decisions are late, and evidence will be lost soon. Add a coordinator or a processor.
  
        - alert: NetGuardDetectionStorm
          expr: >-
            sum by (cluster) (rate(netguard_coordinator_proposals_total{outcome="committed"}[5m])) * 60
            > 0.5 * max by (cluster) (netguard_new_decisions_cap)
          for: 5m
          labels: { severity: page }
          annotations:
            summary: '{{ $value | humanize }} decisions per minute'
            description: >-
              This is a large attack, or ordinary traffic that resembles one. netguard-admin blocklist and explain show which.
              netguard-admin policy apply --mode simulate stops the enforcement of automatic decisions.
  
        - alert: NetGuardCapReached
          expr: max by (cluster) (netguard_new_decisions_last_minute) >= max by (cluster) (netguard_new_decisions_cap)
          labels: { severity: page }
          annotations:
            summary: New automatic decisions are only simulated, because there are too many
            description: >-
              {{ $value }} decisions were made within a minute, which is the limit of the policy (max_new_decisions_per_minute).
              Further ones are only simulated.
  
        - alert: NetGuardBlocksWithheld
          expr: netguard_responder_condition{condition="decisions.withheld"} == 1
          labels: { severity: page }
          annotations:
            summary: Blocks would cut off many known peers of {{ $labels.instance }}, which spares them for ten minutes
            description: netguard-admin status names the blocks. If they are wrong, netguard-admin unblock lifts them.
  
        - alert: NetGuardDisk
          expr: netguard_data_available_bytes < 0.1 * netguard_data_size_bytes
          for: 5m
          labels: { severity: ticket }
          annotations:
            summary: '{{ $value | humanize1024 }}B of disk space are left for the data of {{ $labels.instance }}'
            description: A coordinator with a full disk stops serving until there is free space.
  
        - alert: NetGuardCertificateExpires
          # Certificates of agents are valid for 24 h and are renewed when 10 to 14 h are left.
          expr: netguard_certificate_left_seconds < 8 * 3600
          for: 5m
          labels: { severity: ticket }
          annotations:
            summary: The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
            description: It should have been renewed by now. The log shows the reason, which is often the host's clock.
---
# Source: netguard/templates/coordinator/settings.yaml
apiVersion: batch/v1
kind: Job
metadata:
  name: netguard-settings
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: settings
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    team: platform
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 10
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        app.kubernetes.io/name: netguard
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/component: settings
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: "0.6.0"
        app.kubernetes.io/managed-by: Helm
        helm.sh/chart: netguard-0.6.0
        team: platform
    spec:
      restartPolicy: OnFailure
      serviceAccountName: netguard-settings
      automountServiceAccountToken: false
      nodeSelector:
        kubernetes.io/os: linux
      imagePullSecrets:
        - name: registry
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        - name: enroll
          image: registry.example:5000/security/netguard@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
          imagePullPolicy: Always
          command: [/usr/bin/netguard-coordinator, enroll-admin]
          args:
            - --role=admin:owner
            - --out=/var/lib/netguard/admin/identity
            - --server=netguard.netguard-system.svc:7443
            - --service-account-token=/var/run/secrets/netguard/token
            - --ca=/etc/netguard/cluster/ca.pem
            - --wait=10m
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 64Mi
          volumeMounts:
            - name: admin
              mountPath: /var/lib/netguard/admin
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            - name: cluster
              mountPath: /etc/netguard/cluster
              readOnly: true
      containers:
        - name: settings
          image: registry.example:5000/security/netguard@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
          imagePullPolicy: Always
          command: [/usr/bin/netguard-admin]
          args: ["config","apply","/fleet/fleet.yaml"]
          env:
            - name: NETGUARD_SERVER
              value: netguard.netguard-system.svc:7443
            - name: NETGUARD_IDENTITY
              value: /var/lib/netguard/admin/identity
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 64Mi
          volumeMounts:
            - name: admin
              mountPath: /var/lib/netguard/admin
            - name: fleet
              mountPath: /fleet
              readOnly: true
      volumes:
        - name: fleet
          projected:
            sources: [{"configMap":{"name":"netguard-fleet"}}]
        - name: admin
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        - name: cluster
          configMap:
            name: netguard-ca
