# Every option has a value other than the default, and every list has an entry.
clusterName: prod-eu.1
image:
  repository: registry.example:5000/security/netguard
  digest: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
  pullPolicy: Always
  pullSecrets: [registry]
commonLabels:
  team: platform
extraObjects:
  - apiVersion: v1
    kind: ConfigMap
    metadata: {name: "{{ .Release.Name }}-authorities", namespace: "{{ .Release.Namespace }}"}
    data: {README: The authorities of our company.}
createNamespace: true
telemetry:
  log: info,netguard_coordinator=debug
  logFormat: text
  otlpEndpoint: http://otel-collector.observability.svc:4317
  traceUrl: https://jaeger.example.org/trace/{trace_id}
  sample: 0.01
policy:
  mode: enforce
  trusted:
    fronts: [10.0.8.0/24]
  groups:
    web: {labels: {role: web}, application: on}
neverBlock: [198.51.100.0/24, "2001:db8:1::/48"]
geoip:
  files: [GeoLite2-Country.mmdb, GeoLite2-ASN.mmdb]
  volume:
    persistentVolumeClaim: {claimName: geoip, readOnly: true}
feeds:
  sources:
    - {name: spamhaus-drop, action: block}
    - {name: misp, url: "https://misp.example:8443", provider: misp, secret: misp, every: 30m, allow_private: true}
  secret: netguard-feeds
  caKey: ca.crt
  proxy: http://proxy.example:3128
coordinator:
  replicas: 5
  listenAddress: "[::]"
  storage:
    size: 10Gi
    className: fast
  nodeSelector:
    node-role.kubernetes.io/control-plane: ""
  tolerations:
    - key: node-role.kubernetes.io/control-plane
      effect: NoSchedule
  antiAffinity: hard
  podAnnotations:
    example.com/owner: platform
  affinity: &affinity
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
          - matchExpressions: [{key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate]}]
  podLabels: &labels {cost-center: security, app.kubernetes.io/component: ignored}
  env: &env [{name: TZ, value: Europe/Berlin}]
  extraVolumes: &volumes [{name: company, configMap: {name: netguard-authorities, optional: true}}]
  extraVolumeMounts: &mounts [{name: company, mountPath: /etc/company, readOnly: true}]
  external:
    enabled: true
    address: join.example.org:443
    nodePort: 30743
    externalTrafficPolicy: Cluster
    loadBalancerSourceRanges: [198.51.100.0/24]
    annotations:
      networking.gke.io/load-balancer-type: Internal
  history:
    keep: 90d
    max_size: 8GiB
  secret: netguard-sign-in
  config:
    store: redb
    events:
      syslog: udp://syslog.example:514
    sign_in:
      oidc:
        issuer: https://login.example.org:8443/realms/ops
        client_id: netguard
        client_secret_file: /etc/netguard/secrets/oidc
        role_claim: groups
        roles:
          netguard-owners: owner
bouncers:
  enabled: true
  port: 8080
  certManager:
    enabled: true
    issuerRef:
      kind: Issuer
      name: internal
    dnsNames: [netguard.example.com]
agents:
  namespace: security-agents
  nodeSelector:
    kubernetes.io/os: linux
  podAnnotations:
    example.com/owner: platform
sensor:
  affinity: *affinity
  podLabels: *labels
  podAnnotations: {example.com/role: sensor}
  env: *env
  extraVolumes: *volumes
  extraVolumeMounts: *mounts
  interfaces: ["en*", "!enp9s0"]
  maxUnavailable: 1
  config:
    memory_limit: 128MiB
    capture:
      workers: 2
responder:
  affinity: *affinity
  podLabels: *labels
  podAnnotations: {example.com/role: responder}
  env: *env
  extraVolumes: *volumes
  extraVolumeMounts: *mounts
  ebpf: on
  managementNetworks: [10.1.0.0/16]
  config:
  forwardAuth:
    enabled: true
    queriesFrom: [10.42.0.0/16]
    trustedProxies: [10.43.0.7]
    challenge: true
relay:
  affinity: *affinity
  podLabels: *labels
  env: *env
  extraVolumes: *volumes
  extraVolumeMounts: *mounts
  outputs:
    - to: opensearch
      url: https://search.example:9200
      user: netguard
      password_file: /etc/netguard/secrets/search
    - to: parquet
      path: s3://lake/security
      use_role: true
  alerts:
    - to: slack
      url_file: /etc/netguard/secrets/slack
  heartbeat:
    url_file: /etc/netguard/secrets/heartbeat
  serviceAccountAnnotations:
    eks.amazonaws.com/role-arn: arn:aws:iam::123456789012:role/netguard-relay
  secret: netguard-targets
  replicas: 3
  nodeSelector:
    kubernetes.io/os: linux
  tolerations:
    - key: node-role.kubernetes.io/control-plane
      effect: NoSchedule
  podAnnotations:
    example.com/owner: platform
console:
  affinity: *affinity
  podLabels: *labels
  env: *env
  extraVolumes: *volumes
  extraVolumeMounts: *mounts
  replicas: 3
  publicUrl: https://netguard.example.org
  tlsSecret: netguard-console-certificate
  ingress:
    enabled: true
    className: nginx
    annotations:
      nginx.ingress.kubernetes.io/backend-protocol: HTTPS
    tlsSecret: netguard-example-org
  trustedProxies: [10.244.0.0/16]
  secret: netguard-model
  nodeSelector:
    kubernetes.io/os: linux
  tolerations:
    - key: node-role.kubernetes.io/control-plane
      effect: NoSchedule
  podAnnotations:
    example.com/owner: platform
  config:
    assistant:
      url: https://models.example.org:8443/v1
      model: small
      key_file: /etc/netguard/secrets/model
networkPolicy:
  metricsFrom:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
  extraEgress:
    - to:
        - ipBlock:
            cidr: 192.0.2.10/32
      ports:
        - port: 8443
monitoring:
  podMonitors: true
  interval: 15s
  labels:
    release: prometheus
  dashboards: true
  alerts: true
  alertsConfigMap: true
decoy:
  affinity: *affinity
  podLabels: *labels
  podAnnotations: {example.com/role: decoy}
  env: *env
  extraVolumes: *volumes
  extraVolumeMounts: *mounts
  enabled: true
  listen: [ssh, telnet, ftp, http, https, mysql, smb, modbus, "ssh:2222"]
  sparePorts: [2323]
  keepFiles: true
