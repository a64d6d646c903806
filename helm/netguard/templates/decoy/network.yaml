{{- if .Values.decoy.enabled }}
{{- $name := printf "%s-decoy" (include "netguard.name" .) }}
{{- $labels := include "netguard.labels" (dict "root" . "component" "decoy") }}
{{- $selector := include "netguard.selector" (dict "root" . "component" "decoy") }}
{{- $ports := include "netguard.decoyPorts" . | fromJsonArray }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
  {{- with .Values.decoy.serviceAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- $type := .Values.decoy.serviceType | default (lookup "v1" "Service" .Release.Namespace $name | dig "spec" "type" "NodePort") }}
  type: {{ $type }}
  {{- if ne $type "ClusterIP" }}
  # Otherwise the decoy would take a node for the source.
  externalTrafficPolicy: Local
  {{- end }}
  selector:
    {{- $selector | nindent 4 }}
  ports:
    {{- range $ports }}
    - name: tcp-{{ . }}
      port: {{ . }}
    {{- end }}
---
# A decoy has this policy also without networkPolicy.enabled.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- $selector | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        {{- range $ports }}
        - port: {{ . }}
        {{- end }}
    - ports:
        - port: metrics
      {{- with .Values.networkPolicy.metricsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "netguard.selector" (dict "root" . "component" "coordinator") | nindent 14 }}
      ports:
        - port: agents
    - ports:
        {{- include "netguard.dnsPorts" . | nindent 8 }}
{{- end }}
