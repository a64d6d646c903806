---
# Source: netguard/templates/agents/cleanup.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: netguard
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: 0.6.0
    helm.sh/chart: netguard-0.6.0
  name: netguard-cleanup
  namespace: netguard-agents
---
# Source: netguard/templates/agents/cleanup.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: netguard
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: 0.6.0
    helm.sh/chart: netguard-0.6.0
  name: netguard-cleanup
  namespace: netguard-agents
rules:
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: ["netguard-sensor","netguard-responder","netguard-cleanup"]
    verbs: [get, delete]
---
# Source: netguard/templates/agents/cleanup.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: netguard
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: 0.6.0
    helm.sh/chart: netguard-0.6.0
  name: netguard-cleanup
  namespace: netguard-agents
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netguard-cleanup
subjects:
  - kind: ServiceAccount
    name: netguard-cleanup
    namespace: netguard-agents
---
# Source: netguard/templates/agents/cleanup.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: netguard
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: 0.6.0
    helm.sh/chart: netguard-0.6.0
  name: netguard-cleanup
  namespace: netguard-agents
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: cleanup
  template:
    metadata:
      labels:
        app.kubernetes.io/name: netguard
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/component: cleanup
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: "0.6.0"
        app.kubernetes.io/managed-by: Helm
        helm.sh/chart: netguard-0.6.0
    spec:
      serviceAccountName: netguard-cleanup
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
        - name: rules
          args: [responder, uninstall]
          command: [/usr/bin/netguard]
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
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
            - name: run
              mountPath: /run/netguard
        - name: data
          args: [cleanup, data, /state/sensor, /state/responder]
          command: [/usr/bin/netguard]
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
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
            - name: state
              mountPath: /state
      containers:
        - name: done
          args: [cleanup, idle]
          command: [/usr/bin/netguard]
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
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
          # With the ports of the agents, this pod starts only when no responder is left to restore the rules.
          ports:
            - containerPort: 9444
            - containerPort: 9445
      volumes:
        - name: run
          emptyDir: {}
        - name: state
          hostPath:
            path: /var/lib/netguard
            type: DirectoryOrCreate
---
# Source: netguard/templates/agents/cleanup.yaml
apiVersion: batch/v1
kind: Job
metadata:
  labels:
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: netguard
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: 0.6.0
    helm.sh/chart: netguard-0.6.0
  name: netguard-cleanup
  namespace: netguard-agents
spec:
  # Helm waits for five minutes.
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        app.kubernetes.io/name: netguard
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/component: cleanup-job
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: "0.6.0"
        app.kubernetes.io/managed-by: Helm
        helm.sh/chart: netguard-0.6.0
    spec:
      restartPolicy: OnFailure
      serviceAccountName: netguard-cleanup
      nodeSelector:
        kubernetes.io/os: linux
      tolerations: []
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: replace
          args: [cleanup, replace, --with=netguard-cleanup, netguard-sensor, netguard-responder]
          command: [/usr/bin/netguard]
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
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
