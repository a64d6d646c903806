{{- $scaling := .Values.console.autoscaling }}
{{- if and .Values.console.enabled $scaling.maxReplicas }}
{{- if lt (int $scaling.maxReplicas) (int .Values.console.replicas) }}
{{- fail "console.autoscaling.maxReplicas is less than console.replicas" }}
{{- end }}
{{- $name := printf "%s-console" (include "netguard.name" .) }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netguard.labels" (dict "root" . "component" "console") | nindent 4 }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: {{ $name }}
  minReplicas: {{ .Values.console.replicas }}
  maxReplicas: {{ $scaling.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        # A share of the request would add consoles far too early, because the request is that of an idle one.
        target:
          type: AverageValue
          averageValue: {{ $scaling.cpu }}
{{- end }}
