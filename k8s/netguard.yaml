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
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/audit: restricted
    pod-security.kubernetes.io/warn: restricted
---
# Source: netguard/templates/namespaces.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: agents
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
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
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: agents
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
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
spec:
  # Only one at a time, so that the others are always a majority.
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: coordinator
---
# Source: netguard/templates/agents/responder.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-responder
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
automountServiceAccountToken: false
---
# Source: netguard/templates/agents/sensor.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-sensor
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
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
---
# Source: netguard/templates/agents/responder.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-responder
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
data:
  responder.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    backend: nftables
    data_dir: /var/lib/netguard/responder
    run_dir: /run/netguard
    telemetry:
      log: "info"
      log_format: json
---
# Source: netguard/templates/agents/sensor.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-sensor
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
data:
  sensor.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    interfaces: ["e*"]
    data_dir: /var/lib/netguard/sensor
    telemetry:
      log: "info"
      log_format: json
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
data:
  console.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    data_dir: /var/lib/netguard/console
    listen: "0.0.0.0:7445"
    metrics: "0.0.0.0:9448"
    telemetry:
      log: "info"
      log_format: json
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
data:
  coordinator.yaml: |
    data_dir: /var/lib/netguard/coordinator
    listen:
      agents: "0.0.0.0:7443"
      peers: "0.0.0.0:7444"
      health: "0.0.0.0:9443"
    kubernetes:
      cluster: "netguard"
      stateful_set: netguard
      published: netguard-ca
      publish_in: [netguard-agents]
      server: netguard.netguard-system.svc:7443
      accounts:
        netguard-system/netguard: coordinator
        netguard-system/netguard-settings: admin:owner
        netguard-system/netguard-test: admin:viewer
        netguard-system/netguard-relay: relay
        netguard-system/netguard-console: console
        netguard-agents/netguard-sensor: sensor
        netguard-agents/netguard-responder: responder
    feeds:
      sources: []
    telemetry:
      log: "info"
      log_format: json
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
    resourceNames: ["netguard-0","netguard-1","netguard-2"]
    verbs: [get]
  # A WebSocket begins with GET, and newer API servers also require `create` for it.
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames: ["netguard-0","netguard-1","netguard-2"]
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
    resourceNames: ["netguard-0","netguard-1","netguard-2"]
    verbs: [get]
  # A WebSocket begins with GET, and newer API servers also require `create` for it.
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames: ["netguard-0","netguard-1","netguard-2"]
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
    resourceNames: ["netguard-0","netguard-1","netguard-2"]
    verbs: [get]
  # A WebSocket begins with GET, and newer API servers also require `create` for it.
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames: ["netguard-0","netguard-1","netguard-2"]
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
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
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
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netguard-coordinator
subjects:
  - kind: ServiceAccount
    name: netguard
    namespace: netguard-system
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
# Source: netguard/templates/agents/responder.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: netguard-responder
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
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
        helm.sh/chart: netguard-0.6.0
      annotations:
        checksum/config: 1623580e1e56dff28f76d641eaae88e13274897d4b5d6c381994385c4062a2b7
    spec:
      serviceAccountName: netguard-responder
      automountServiceAccountToken: false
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
      initContainers:
        - name: enroll
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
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
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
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
---
# Source: netguard/templates/agents/sensor.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: netguard-sensor
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: sensor
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 20%
  template:
    metadata:
      labels:
        app.kubernetes.io/component: sensor
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        helm.sh/chart: netguard-0.6.0
      annotations:
        checksum/config: 0206d75af663500f8f582ee88b371b64cb38ac6e595bb6b0d3d01454ba8dfafa
    spec:
      serviceAccountName: netguard-sensor
      automountServiceAccountToken: false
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
      initContainers:
        - name: enroll
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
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
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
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
spec:
  replicas: 2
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
        helm.sh/chart: netguard-0.6.0
      annotations:
        checksum/config: b730fc5af71d17f22aba45ab18a443de6c48975dfe2a0e3b7ce847722e9d79bd
    spec:
      serviceAccountName: netguard-console
      automountServiceAccountToken: false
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
      affinity:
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
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/netguard-console]
          # The console enrols when it starts.
          args:
            - run
            - --config=/etc/netguard/console.yaml
            - --service-account-token=/var/run/secrets/netguard/token
            - --ca=/etc/netguard/cluster/ca.pem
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
      volumes:
        # The key is deleted with the pod. The next pod enrols again.
        - name: data
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: config
          configMap:
            name: netguard-console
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
spec:
  serviceName: netguard-peers
  replicas: 3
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
        helm.sh/chart: netguard-0.6.0
      annotations:
        checksum/config: 48bb95f2fd7643d83db22a34cc4acc2bd78719ea008f190ffaaadb49231a7bec
    spec:
      serviceAccountName: netguard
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
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: coordinator
                  app.kubernetes.io/instance: netguard
                  app.kubernetes.io/name: netguard
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: coordinator
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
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
          ports:
            - name: agents
              containerPort: 7443
            - name: peers
              containerPort: 7444
            - name: health
              containerPort: 9443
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
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 2Gi
