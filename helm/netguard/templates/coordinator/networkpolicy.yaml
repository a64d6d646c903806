{{- if .Values.networkPolicy.enabled }}
{{- $selector := include "netguard.selector" (dict "root" . "component" "coordinator") }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "netguard.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netguard.labels" (dict "root" . "component" "coordinator") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- $selector | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    # Agents use the networks of their nodes, which no selector matches. The listener accepts only certificates of
    # this cluster.
    - ports:
        - port: agents
        {{- if .Values.bouncers.enabled }}
        - port: bouncers
        {{- end }}
    - ports:
        - port: peers
      from:
        - podSelector:
            matchLabels:
              {{- $selector | nindent 14 }}
    - ports:
        - port: health
      {{- with .Values.networkPolicy.metricsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- $selector | nindent 14 }}
    # DNS, and the API server, whose address no selector matches either.
    - ports:
        {{- include "netguard.dnsPorts" . | nindent 8 }}
        - port: 443
        - port: 6443
        {{- with .Values.telemetry.otlpEndpoint }}
        - port: {{ include "netguard.portOfUrl" . }}
        {{- end }}
        {{- $syslog := dig "events" "syslog" "" .Values.coordinator.config }}
        {{- if regexMatch "^(tcp|udp)://" $syslog }}
        - port: {{ regexFind "[0-9]+$" $syslog }}
          protocol: {{ regexFind "^[a-z]+" $syslog | upper }}
        {{- end }}
        {{- /* People who sign in at a provider: the coordinators call it themselves. */}}
        {{- $issuer := regexFind "^https?://[^/]+:[0-9]+" (dig "sign_in" "oidc" "issuer" "" .Values.coordinator.config) }}
        {{- with $issuer }}
        - port: {{ regexFind "[0-9]+$" . }}
        {{- end }}
        {{- /* The servers of declared feeds, and their proxy. */}}
        {{- range append (.Values.feeds.sources | default list) (dict "url" .Values.feeds.proxy) }}
        {{- $origin := regexFind "^https?://[^/?]+" (.url | default "") }}
        {{- with regexFind ":[0-9]+$" $origin | trimPrefix ":" | default (ternary "80" "" (hasPrefix "http:" $origin)) }}
        - port: {{ . }}
        {{- end }}
        {{- end }}
    {{- with .Values.networkPolicy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
