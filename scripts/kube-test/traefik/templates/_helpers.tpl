{{- define "traefik.selector" -}}
app.kubernetes.io/name: traefik
app.kubernetes.io/instance: {{ .Release.Name }}-{{ .Release.Namespace }}
{{- end }}

{{- define "traefik.labels" -}}
{{ include "traefik.selector" . }}
app.kubernetes.io/managed-by: Helm
helm.sh/chart: traefik-{{ .Chart.Version }}
{{- end }}

{{- define "traefik.arguments" -}}
- --global.checkNewVersion=false
- --api.dashboard=true
- --ping=true
- --metrics.prometheus=true
- --metrics.prometheus.entrypoint=metrics
- --log.level=INFO
- --providers.kubernetesingress
- --providers.kubernetesingress.allowEmptyServices=true
- --providers.kubernetesingress.ingressendpoint.publishedservice={{ .Release.Namespace }}/traefik
- --providers.kubernetescrd
- --providers.kubernetescrd.allowEmptyServices=true
{{- range $setting, $isOn := .Values.providers.kubernetesCRD }}
{{- if $isOn }}
- --providers.kubernetescrd.{{ $setting }}=true
{{- end }}
{{- end }}

{{- range $name, $port := .Values.ports }}
- --entryPoints.{{ $name }}.address=:{{ $port.port }}/tcp
{{- if dig "http" "tls" "enabled" false $port }}
- --entryPoints.{{ $name }}.http.tls=true
{{- end }}
{{- with dig "http" "middlewares" list $port }}
- --entryPoints.{{ $name }}.http.middlewares={{ join "," . }}
{{- end }}
{{- range $feature := list "forwardedHeaders" "proxyProtocol" }}
{{- with dig $feature "trustedIPs" list $port }}
- --entryPoints.{{ $name }}.{{ $feature }}.trustedIPs={{ join "," . }}
{{- end }}
{{- end }}
{{- end }}

{{- $log := .Values.logs.access }}
{{- if $log.enabled }}
- --accesslog=true
{{- with $log.format }}
- --accesslog.format={{ . }}
{{- end }}
{{- range $group, $prefix := dict "general" "fields" "headers" "fields.headers" }}
{{- $fields := get $log.fields $group }}
- --accesslog.{{ $prefix }}.defaultmode={{ $fields.defaultmode }}
{{- range $field, $mode := $fields.names }}
- --accesslog.{{ $prefix }}.names.{{ $field }}={{ $mode }}
{{- end }}
{{- end }}
{{- end }}

{{- range .Values.additionalArguments }}
- {{ quote . }}
{{- end }}
{{- end }}
