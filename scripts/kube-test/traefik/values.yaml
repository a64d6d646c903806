# Names and defaults are those of Traefik's own chart.
deployment:
  replicas: 1
  lifecycle: {}
affinity: {}
readinessProbe: {failureThreshold: 1, initialDelaySeconds: 2, periodSeconds: 10, timeoutSeconds: 2}

providers:
  kubernetesCRD:
    allowCrossNamespace: false
    allowExternalNameServices: false

logs:
  access:
    enabled: false
    format: null
    fields:
      general: {defaultmode: keep, names: {}}
      headers: {defaultmode: drop, names: {}}

# Each port also takes nodePort, forwardedHeaders.trustedIPs, proxyProtocol.trustedIPs and http.middlewares.
ports:
  traefik: {port: 8080}
  metrics: {port: 9100}
  web: {port: 8000, exposedPort: 80}
  websecure: {port: 8443, exposedPort: 443, http: {tls: {enabled: true}}}

service:
  spec: {}

# Secrets and ConfigMaps to mount, each with name, mountPath and type.
volumes: []
additionalArguments: []
