# The values with which the test installs Traefik. None of them changes what it logs, or which addresses it sees.
affinity:
  nodeAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node-2]}]}}
# An upgrade loses no request: a new pod gets the time to read its routes, and an old one serves until the nodes have dropped it.
readinessProbe: {initialDelaySeconds: 10, periodSeconds: 2, failureThreshold: 5}
deployment:
  lifecycle: {preStop: {sleep: {seconds: 8}}}
