{{- if and .Values.console.enabled .Values.console.httpRoute.parentRefs }}
{{- $name := printf "%s-console" (include "netguard.name" .) }}
{{- $labels := include "netguard.labels" (dict "root" . "component" "console") }}
{{- $url := urlParse (required "set console.publicUrl to the address that people open" .Values.console.publicUrl) }}
{{- $_ := required "a Gateway checks the console's certificate: set console.tlsSecret to one for the host in console.publicUrl" .Values.console.tlsSecret }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  parentRefs:
    {{- toYaml .Values.console.httpRoute.parentRefs | nindent 4 }}
  hostnames: [{{ $url.hostname }}]
  rules:
    - backendRefs:
        - name: {{ $name }}
          port: 7445
      # Pages follow a stream of events.
      timeouts:
        request: 0s
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  targetRefs:
    - group: ""
      kind: Service
      name: {{ $name }}
      sectionName: https
  validation:
    hostname: {{ $url.hostname }}
    {{- with .Values.console.httpRoute.caConfigMap }}
    caCertificateRefs:
      - group: ""
        kind: ConfigMap
        name: {{ . }}
    {{- else }}
    wellKnownCACertificates: System
    {{- end }}
{{- end }}
