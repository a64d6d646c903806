{{- /* Removes rules and data from the nodes. A Job deletes the agents, and waits for a DaemonSet that takes their place. */}}
{{- $agents := .Values.agents }}
{{- $when := $agents.cleanup }}
{{- /* `lookup` finds nothing in `helm template`, whose output `kubectl apply` would run at once, hook or not. */}}
{{- $isHook := and (eq $when "onUninstall") (lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "cluster-admin") }}
{{- $roles := list }}
{{- $daemonSets := list }}
{{- range list "sensor" "responder" }}
{{- if (get $.Values .).enabled }}
{{- $roles = append $roles . }}
{{- $daemonSets = append $daemonSets (printf "%s-%s" (include "netguard.name" $) .) }}
{{- end }}
{{- end }}
{{- if and $roles (or $isHook (eq $when "now")) }}
{{- $name := printf "%s-cleanup" (include "netguard.name" .) }}
{{- $labels := include "netguard.labels" (dict "root" . "component" "cleanup") }}
{{- $metadata := dict "name" $name "namespace" $agents.namespace "labels" (fromYaml $labels) }}
{{- if $isHook }}
{{- /* Helm creates hooks of one name in the order of their kinds, so the Job comes last. */}}
{{- $_ := set $metadata "annotations" (dict "helm.sh/hook" "pre-delete" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded") }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- toYaml $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- toYaml $metadata | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: {{ append $daemonSets $name | toJson }}
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- toYaml $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ $agents.namespace }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  {{- toYaml $metadata | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "netguard.selector" (dict "root" . "component" "cleanup") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- $labels | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "netguard.nodePod" . | nindent 6 }}
      {{- /* The nodes with rules are those of the responders. On others, such as virtual ones, it may never start. */}}
      {{- $affinity := (get .Values (last $roles)).affinity | default dict }}
      {{- include "netguard.nodes" (dict "root" . "affinity" (pick $affinity "nodeAffinity")) | nindent 6 }}
      initContainers:
        {{- if .Values.responder.enabled }}
        - name: rules
          args: [responder, uninstall]
          {{- include "netguard.cleanupContainer" . | nindent 10 }}
          {{- include "netguard.capabilities" "NET_ADMIN, BPF" | nindent 10 }}
          volumeMounts:
            - name: run
              mountPath: /run/netguard
        {{- end }}
        {{- if $agents.stateDir }}
        - name: data
          args: [cleanup, data{{ range $roles }}, /state/{{ . }}{{ end }}]
          {{- include "netguard.cleanupContainer" . | nindent 10 }}
          {{- include "netguard.restricted" . | nindent 10 }}
          volumeMounts:
            - name: state
              mountPath: /state
        {{- end }}
      containers:
        - name: done
          args: [cleanup, idle]
          {{- include "netguard.cleanupContainer" . | nindent 10 }}
          {{- include "netguard.restricted" . | nindent 10 }}
          # With the ports of the agents, this pod starts only when no responder is left to restore the rules.
          ports:
            {{- range $roles }}
            - containerPort: {{ (get $.Values .).metricsPort }}
            {{- end }}
      volumes:
        - name: run
          emptyDir: {}
        {{- with $agents.stateDir }}
        - name: state
          hostPath:
            path: {{ . }}
            type: DirectoryOrCreate
        {{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- toYaml $metadata | nindent 2 }}
spec:
  # Helm waits for five minutes.
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        {{- include "netguard.labels" (dict "root" . "component" "cleanup-job") | nindent 8 }}
    spec:
      restartPolicy: OnFailure
      serviceAccountName: {{ $name }}
      {{- with include "netguard.pull" . }}
      {{- . | nindent 6 }}
      {{- end }}
      nodeSelector:
        {{- include "netguard.nodeSelector" .Values.coordinator.nodeSelector | nindent 8 }}
      tolerations: {{ toJson .Values.coordinator.tolerations }}
      {{- include "netguard.restrictedPod" . | nindent 6 }}
      containers:
        - name: replace
          args: [cleanup, replace, --with={{ $name }}, {{ join ", " $daemonSets }}]
          {{- include "netguard.cleanupContainer" . | nindent 10 }}
          {{- include "netguard.restricted" . | nindent 10 }}
{{- end }}

{{- define "netguard.cleanupContainer" -}}
command: [/usr/bin/netguard]
image: {{ include "netguard.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources:
  {{- toYaml .Values.responder.resources | nindent 2 }}
{{- end }}
