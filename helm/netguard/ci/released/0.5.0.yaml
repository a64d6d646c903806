clusterName: netguard
image:
  repository: netguard.invalid/netguard
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
commonLabels: {}
createNamespace: false
openShift: null
telemetry:
  log: info
  logFormat: json
  otlpEndpoint: ""
  sample: null
policy:
  mode: ""
fleet:
  file: ""
  prune: false
  secret: ""
neverBlock: []
geoip:
  files: []
  volume: {}
feeds:
  sources: []
  secret: ""
  caKey: ""
  proxy: ""
coordinator:
  replicas: 3
  listenAddress: 0.0.0.0
  storage:
    size: 2Gi
    className: ""
  resources:
    requests:
      cpu: 100m
      memory: 128Mi
    limits:
      memory: 1Gi
  priorityClassName: system-cluster-critical
  nodeSelector: {}
  tolerations: []
  antiAffinity: soft
  podAnnotations: {}
  history: {}
  secret: ""
  config: {}
bouncers:
  enabled: false
  port: 8080
  certManager:
    enabled: false
    issuerRef:
      kind: ClusterIssuer
      name: ""
    dnsNames: []
agents:
  namespace: netguard-agents
  createNamespace: true
  metricsAddress: $(HOST_IP)
  stateDir: /var/lib/netguard
  cleanup: onUninstall
  seLinuxType: spc_t
  priorityClassName: system-node-critical
  tolerations:
    - operator: Exists
  nodeSelector: {}
  podAnnotations: {}
sensor:
  enabled: true
  interfaces: ["e*"]
  metricsPort: 9444
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      memory: 448Mi
  maxUnavailable: 20%
  podLogs: true
  zeekDir: ""
  config: {}
responder:
  enabled: true
  metricsPort: 9445
  resources:
    requests:
      cpu: 20m
      memory: 32Mi
    limits:
      memory: 384Mi
  ebpf: auto
  maxUnavailable: 20%
  managementNetworks: []
  forwardAuth:
    enabled: false
    port: 9446
    tlsSecret: ""
    trustedProxies: []
    challenge: false
    nginxChecked: false
  config: {}
decoy:
  enabled: false
  listen: ["ssh:2222", telnet, mysql]
  sparePorts: []
  keepFiles: false
  serviceType: ""
  serviceAnnotations: {}
  storage: 1Gi
  storageClass: ""
  resources:
    requests:
      cpu: 20m
      memory: 64Mi
    limits:
      memory: 768Mi
  nodeSelector: {}
  tolerations: []
relay:
  enabled: false
  outputs: []
  alerts: []
  heartbeat: {}
  secret: ""
  replicas: 2
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      memory: 512Mi
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}
  serviceAccountAnnotations: {}
console:
  enabled: true
  replicas: 2
  autoscaling:
    maxReplicas: 0
    cpu: 500m
  publicUrl: ""
  tlsSecret: ""
  service:
    annotations: {}
  httpRoute:
    parentRefs: []
    caConfigMap: ""
  ingress:
    enabled: false
    className: ""
    annotations:
      nginx.ingress.kubernetes.io/backend-protocol: HTTPS
    tlsSecret: ""
  trustedProxies: []
  secret: ""
  resources:
    requests:
      cpu: 20m
      memory: 32Mi
    limits:
      memory: 256Mi
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}
  config: {}
networkPolicy:
  enabled: true
  metricsFrom: []
  extraEgress: []
monitoring:
  podMonitors: false
  interval: 30s
  labels: {}
  dashboards: false
  dashboardLabels:
    grafana_dashboard: "1"
  alerts: false
  alertsConfigMap: false
