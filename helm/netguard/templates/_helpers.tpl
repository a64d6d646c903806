{{- define "netguard.name" -}}
{{- if contains "netguard" .Release.Name }}{{ .Release.Name | trunc 40 | trimSuffix "-" }}{{ else }}{{ printf "%s-netguard" .Release.Name | trunc 40 | trimSuffix "-" }}{{ end }}
{{- end }}

{{- define "netguard.selector" -}}
app.kubernetes.io/name: netguard
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/component: {{ .component }}
{{- end }}

{{- define "netguard.labels" -}}
{{ include "netguard.selector" . }}
app.kubernetes.io/part-of: netguard
app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .root.Chart.Name .root.Chart.Version }}
{{- with .root.Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "netguard.image" -}}
{{- with .Values.image -}}
{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
{{- end }}
{{- end }}

{{- define "netguard.pull" -}}
{{- with .Values.image.pullSecrets -}}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The address of the Service, which leads to a coordinator that is ready. */}}
{{- define "netguard.server" -}}
{{ include "netguard.name" . }}.{{ .Release.Namespace }}.svc:7443
{{- end }}

{{/* The ConfigMap that the coordinators publish the cluster's CA certificate in. */}}
{{- define "netguard.published" -}}
{{ include "netguard.name" . }}-ca
{{- end }}

{{- define "netguard.telemetry" -}}
telemetry:
  log: {{ .Values.telemetry.log | quote }}
  log_format: {{ .Values.telemetry.logFormat }}
  {{- with .Values.telemetry.otlpEndpoint }}
  otlp_endpoint: {{ . | quote }}
  {{- end }}
  {{- if not (kindIs "invalid" .Values.telemetry.sample) }}
  sample: {{ .Values.telemetry.sample }}
  {{- end }}
{{- end }}

{{/* The variables from which a program takes the `k8s.*` attributes of its spans. */}}
{{- define "netguard.podVariables" -}}
- {name: NETGUARD_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: NETGUARD_POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
- {name: NETGUARD_POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
- {name: NETGUARD_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
{{- end }}

{{/* The port that a URL leads to. */}}
{{- define "netguard.portOfUrl" -}}
{{- $url := urlParse . }}
{{- regexFind ":[0-9]+$" $url.host | trimPrefix ":" | default (ternary "443" "80" (eq $url.scheme "https")) }}
{{- end }}

{{/* The user's part of a configuration file. A setting that occurs twice would keep the program from starting. Parameters: own (the chart's part), config, value (the name of the value with config). */}}
{{- define "netguard.furtherConfig" -}}
{{- $own := fromYaml .own }}
{{- range $setting, $_ := .config }}
{{- if hasKey $own $setting }}
{{- fail (printf "%s.%s: the chart sets this itself, see its other values" $.value $setting) }}
{{- end }}
{{- end }}
{{- toYaml .config }}
{{- end }}

{{/* The labels of the nodes that a pod may run on. A cluster may have nodes with Windows, too. */}}
{{- define "netguard.nodeSelector" -}}
{{- toYaml (merge (dict) (. | default dict) (dict "kubernetes.io/os" "linux")) }}
{{- end }}

{{/* Not empty on OpenShift. */}}
{{- define "netguard.openShift" -}}
{{- $detected := .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
{{- if kindIs "bool" .Values.openShift | ternary .Values.openShift $detected }}true{{ end }}
{{- end }}

{{/* A NetworkPolicy sees the port of the DNS pods, which is 5353 on OpenShift. */}}
{{- define "netguard.dnsPorts" -}}
- port: 53
  protocol: UDP
- port: 53
  protocol: TCP
{{- if include "netguard.openShift" . }}
- port: 5353
  protocol: UDP
- port: 5353
  protocol: TCP
{{- end }}
{{- end }}

{{/* The requirements of the restricted profile of Pod Security, and a group that may read Secrets and write volumes. */}}
{{- define "netguard.restrictedPod" -}}
securityContext:
  runAsNonRoot: true
  {{- /* OpenShift admits only ids from the range of the namespace, and assigns them itself. */}}
  {{- if not (include "netguard.openShift" .) }}
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  {{- end }}
  seccompProfile:
    type: RuntimeDefault
{{- end }}

{{- define "netguard.restricted" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The token with which Kubernetes confirms the identity of a pod, and the CA certificate of the coordinators that receive it. */}}
{{- define "netguard.credentials" -}}
- name: credentials
  projected:
    sources:
      - serviceAccountToken:
          audience: netguard
          expirationSeconds: 600
          path: token
- name: cluster
  configMap:
    name: {{ include "netguard.published" . }}
{{- end }}

{{- define "netguard.credentialMounts" -}}
- name: credentials
  mountPath: /var/run/secrets/netguard
  readOnly: true
- name: cluster
  mountPath: /etc/netguard/cluster
  readOnly: true
{{- end }}

{{/* The options that name the mounted credentials. */}}
{{- define "netguard.credentialOptions" -}}
- --service-account-token=/var/run/secrets/netguard/token
- --ca=/etc/netguard/cluster/ca.pem
{{- end }}

{{- define "netguard.joining" -}}
- --server={{ include "netguard.server" . }}
{{ include "netguard.credentialOptions" . }}
- --wait=10m
{{- end }}

{{/* Allows Kubernetes to evict only one pod of a component at a time. Parameters: root, component, name. */}}
{{- define "netguard.disruptionBudget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .name }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "netguard.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "netguard.selector" . | nindent 6 }}
{{- end }}

{{/* A pod that enrols as an admin and runs one command. Parameters: root, account, role, restartPolicy, args. */}}
{{- define "netguard.admin" -}}
restartPolicy: {{ .restartPolicy }}
serviceAccountName: {{ include "netguard.name" .root }}-{{ .account }}
automountServiceAccountToken: false
nodeSelector:
  {{- include "netguard.nodeSelector" dict | nindent 2 }}
{{- with include "netguard.pull" .root }}
{{ . }}
{{- end }}
{{ include "netguard.restrictedPod" .root }}
initContainers:
  - name: enroll
    image: {{ include "netguard.image" .root }}
    imagePullPolicy: {{ .root.Values.image.pullPolicy }}
    command: [/usr/bin/netguard-coordinator, enroll-admin]
    args:
      - --role={{ .role }}
      - --out=/var/lib/netguard/admin/identity
      {{- include "netguard.joining" .root | nindent 6 }}
    {{- include "netguard.restricted" .root | nindent 4 }}
    {{- include "netguard.adminResources" .root | nindent 4 }}
    volumeMounts:
      - name: admin
        mountPath: /var/lib/netguard/admin
      {{- include "netguard.credentialMounts" .root | nindent 6 }}
containers:
  - name: {{ .account }}
    image: {{ include "netguard.image" .root }}
    imagePullPolicy: {{ .root.Values.image.pullPolicy }}
    command: [/usr/bin/netguard-admin]
    args: {{ toJson .args }}
    env:
      - name: NETGUARD_SERVER
        value: {{ include "netguard.server" .root }}
      - name: NETGUARD_IDENTITY
        value: /var/lib/netguard/admin/identity
    {{- include "netguard.restricted" .root | nindent 4 }}
    {{- include "netguard.adminResources" .root | nindent 4 }}
    volumeMounts:
      - name: admin
        mountPath: /var/lib/netguard/admin
      {{- if .fleet }}
      - name: fleet
        mountPath: /fleet
        readOnly: true
      {{- end }}
volumes:
  {{- with .fleet }}
  - name: fleet
    projected:
      sources: {{ toJson . }}
  {{- end }}
  - name: admin
    emptyDir:
      medium: Memory
      sizeLimit: 1Mi
  {{- include "netguard.credentials" .root | nindent 2 }}
{{- end }}

{{- define "netguard.adminResources" -}}
resources:
  requests:
    cpu: 10m
    memory: 16Mi
  limits:
    memory: 64Mi
{{- end }}
