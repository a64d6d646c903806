{{- if .Values.console.enabled }}
{{- $name := printf "%s-console" (include "netguard.name" .) }}
{{- $labels := include "netguard.labels" (dict "root" . "component" "console") }}
{{- $selector := include "netguard.selector" (dict "root" . "component" "console") }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
  {{- with .Values.console.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    {{- $selector | nindent 4 }}
  ports:
    - name: https
      port: 7445
      targetPort: console
{{- if .Values.console.ingress.enabled }}
{{- $url := urlParse (required "set console.publicUrl to the address that people open" .Values.console.publicUrl) }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
  {{- with .Values.console.ingress.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.console.ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .Values.console.ingress.tlsSecret }}
  tls:
    - hosts: [{{ $url.hostname }}]
      secretName: {{ . }}
  {{- end }}
  rules:
    - host: {{ $url.hostname }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ $name }}
                port:
                  name: https
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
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
        - port: console
    - ports:
        - port: metrics
      {{- with .Values.networkPolicy.metricsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
  egress:
    - ports:
        - port: 7443
      to:
        - podSelector:
            matchLabels:
              {{- include "netguard.selector" (dict "root" . "component" "coordinator") | nindent 14 }}
    - ports:
        {{- include "netguard.dnsPorts" . | nindent 8 }}
        {{- with .Values.telemetry.otlpEndpoint }}
        - port: {{ include "netguard.portOfUrl" . }}
        {{- end }}
        {{- with dig "assistant" "url" "" .Values.console.config }}
        - port: {{ include "netguard.portOfUrl" . }}
        {{- end }}
{{- end }}
{{- end }}
