{{- define "netguard.responderConfig" -}}
coordinators: [{{ include "netguard.server" . | quote }}]
backend: nftables
{{- /* YAML reads `on` and `off` without quotes as booleans. */}}
{{- $ebpf := .Values.responder.ebpf | toString | replace "true" "on" | replace "false" "off" }}
{{- if ne $ebpf "auto" }}
ebpf: {{ quote $ebpf }}
{{- end }}
data_dir: /var/lib/netguard/responder
run_dir: /run/netguard
{{- with .Values.neverBlock }}
never_block: {{ toJson . }}
{{- end }}
{{- with .Values.responder.managementNetworks }}
management:
  networks: {{ toJson . }}
{{- end }}
{{- if .Values.responder.forwardAuth.enabled }}
{{- with .Values.responder.forwardAuth }}
forward_auth:
  listen: "{{ $.Values.coordinator.listenAddress }}:{{ .port }}"
  {{- /* Traefik queries through an entry point of its own, and so names its loopback address. */}}
  trusted_proxies: {{ concat (list "127.0.0.0/8" "::1") (.trustedProxies | default list) | toJson }}
  queries_from: {{ .queriesFrom | default list | toJson }}
  challenge: {{ .challenge | ternary "on" "off" | quote }}
  {{- if .nginxChecked }}
  nginx_config: "off"
  {{- end }}
  {{- if .tlsSecret }}
  tls: {certificate: /etc/netguard/tls/tls.crt, key: /etc/netguard/tls/tls.key}
  {{- else }}
  tls: {certificate: /var/lib/netguard/responder/identity/cert.pem, key: /var/lib/netguard/responder/identity/key.pem}
  {{- end }}
{{- end }}
{{- end }}
{{ include "netguard.telemetry" . }}
{{- end }}
{{- if and .Values.responder.enabled (ne .Values.agents.cleanup "now") }}
{{- /* With `ebpf: off`, it still needs BPF to remove the program of the previous pod. */}}
{{- $responder := dict "root" . "role" "responder" "values" .Values.responder "capabilities" "NET_ADMIN, BPF" }}
{{- $forwardAuth := .Values.responder.forwardAuth }}
{{- if $forwardAuth.enabled }}
{{- $_ := set $responder "tlsSecret" $forwardAuth.tlsSecret }}
{{- end }}
{{- include "netguard.agent" (set $responder "config" (include "netguard.responderConfig" .)) }}
{{- if $forwardAuth.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "netguard.name" . }}-forward-auth
  namespace: {{ .Values.agents.namespace }}
  labels:
    {{- include "netguard.labels" (dict "root" . "component" "responder") | nindent 4 }}
spec:
  internalTrafficPolicy: Local
  # A responder without coordinators is not ready, but still answers.
  publishNotReadyAddresses: true
  selector:
    {{- include "netguard.selector" (dict "root" . "component" "responder") | nindent 4 }}
  ports:
    - name: https
      port: {{ $forwardAuth.port }}
    # The same listener. Istio speaks HTTP/2 only to a port that declares it.
    - name: grpc
      appProtocol: grpc
      port: 50051
      targetPort: {{ $forwardAuth.port }}
{{- end }}
{{- end }}
