{{- define "netguard.coordinatorConfig" -}}
{{- $name := include "netguard.name" . }}
{{- $listen := .Values.coordinator.listenAddress -}}
data_dir: /var/lib/netguard/coordinator
listen:
  agents: {{ printf "%s:7443" $listen | quote }}
  peers: {{ printf "%s:7444" $listen | quote }}
  health: {{ printf "%s:9443" $listen | quote }}
{{- with .Values.neverBlock }}
never_block: {{ toJson . }}
{{- end }}
{{- if .Values.bouncers.enabled }}
bouncer_listen: {{ printf "%s:%v" $listen .Values.bouncers.port | quote }}
{{- if .Values.bouncers.certManager.enabled }}
bouncer_tls:
  certificate: /etc/netguard/bouncers/tls.crt
  key: /etc/netguard/bouncers/tls.key
{{- end }}
{{- end }}
kubernetes:
  cluster: {{ .Values.clusterName | quote }}
  stateful_set: {{ $name }}
  published: {{ include "netguard.published" . }}
  {{- if ne .Values.agents.namespace .Release.Namespace }}
  publish_in: [{{ .Values.agents.namespace }}]
  {{- end }}
  server: {{ include "netguard.server" . }}
  {{- with (.Values.coordinator.external).address }}
  external: {{ quote . }}
  {{- end }}
  {{- with .Values.responder.forwardAuth }}
  {{- if and $.Values.responder.enabled .enabled (not .tlsSecret) }}
  forward_auth: {{ $name }}-forward-auth.{{ $.Values.agents.namespace }}.svc:{{ .port }}
  {{- end }}
  {{- end }}
  accounts:
    {{ .Release.Namespace }}/{{ $name }}: coordinator
    {{ .Release.Namespace }}/{{ $name }}-settings: admin:owner
    {{ .Release.Namespace }}/{{ $name }}-test: admin:viewer
    {{ .Release.Namespace }}/{{ $name }}-relay: relay
    {{ .Release.Namespace }}/{{ $name }}-console: console
    {{- if .Values.decoy.enabled }}
    {{ .Release.Namespace }}/{{ $name }}-decoy: decoy
    {{- end }}
    {{ .Values.agents.namespace }}/{{ $name }}-sensor: sensor
    {{ .Values.agents.namespace }}/{{ $name }}-responder: responder
{{- with .Values.coordinator.history }}
history: {{ toJson . }}
{{- end }}
{{- $geoip := .Values.geoip }}
{{- if ne (empty $geoip.files) (empty $geoip.volume) }}
{{- fail "set both geoip.files and geoip.volume, or neither" }}
{{- end }}
{{- with $geoip.files }}
geoip:
  {{- range . }}
  - {{ printf "/var/lib/geoip/%s" . | quote }}
  {{- end }}
{{- end }}
feeds:
  sources: {{ .Values.feeds.sources | default list | toJson }}
  {{- with .Values.feeds.caKey }}
  {{- $_ := required "feeds.caKey needs feeds.secret" $.Values.feeds.secret }}
  ca_file: {{ printf "/etc/netguard/feeds/%s" . | quote }}
  {{- end }}
  {{- with .Values.feeds.proxy }}
  proxy: {{ . | quote }}
  {{- end }}
{{ include "netguard.telemetry" . }}
  {{- with .Values.telemetry.traceUrl }}
  trace_url: {{ . | quote }}
  {{- end }}
{{- end }}
{{- $name := include "netguard.name" . }}
{{- $config := include "netguard.coordinatorConfig" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netguard.labels" (dict "root" . "component" "coordinator") | nindent 4 }}
data:
  coordinator.yaml: |
    {{- $config | nindent 4 }}
    {{- with .Values.coordinator.config }}
    {{- include "netguard.furtherConfig" (dict "own" $config "config" . "value" "coordinator.config") | nindent 4 }}
    {{- end }}
