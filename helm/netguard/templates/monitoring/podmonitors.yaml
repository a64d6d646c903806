{{- if .Values.monitoring.podMonitors }}
{{- $places := list
  (dict "component" "coordinator" "namespace" .Release.Namespace "port" "health" "enabled" true)
  (dict "component" "relay" "namespace" .Release.Namespace "port" "metrics" "enabled" (include "netguard.relays" .))
  (dict "component" "console" "namespace" .Release.Namespace "port" "metrics" "enabled" .Values.console.enabled)
  (dict "component" "decoy" "namespace" .Release.Namespace "port" "metrics" "enabled" .Values.decoy.enabled)
  (dict "component" "sensor" "namespace" .Values.agents.namespace "port" "metrics" "enabled" .Values.sensor.enabled)
  (dict "component" "responder" "namespace" .Values.agents.namespace "port" "metrics" "enabled" .Values.responder.enabled) }}
{{- range $places }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "netguard.name" $ }}-{{ .component }}
  namespace: {{ .namespace }}
  labels:
    {{- include "netguard.labels" (dict "root" $ "component" .component) | nindent 4 }}
    {{- with $.Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "netguard.selector" (dict "root" $ "component" .component) | nindent 6 }}
  podMetricsEndpoints:
    - port: {{ .port }}
      interval: {{ $.Values.monitoring.interval }}
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
{{- end }}
{{- end }}
{{- end }}
