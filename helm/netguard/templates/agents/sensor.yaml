{{- define "netguard.sensorConfig" -}}
coordinators: [{{ include "netguard.server" . | quote }}]
interfaces: {{ toJson .Values.sensor.interfaces }}
data_dir: /var/lib/netguard/sensor
{{ include "netguard.telemetry" . }}
{{- end }}
{{- if and .Values.sensor.enabled (ne .Values.agents.cleanup "now") }}
{{- $reads := dict }}
{{- if .Values.sensor.podLogs }}
{{- $reads = dict "pod-logs" "/var/log/pods" "pod-networks" "/var/lib/cni/results" }}
{{- end }}
{{- with .Values.sensor.zeekDir }}
{{- $_ := set $reads "zeek" . }}
{{- end }}
{{- $sensor := dict "root" . "role" "sensor" "values" .Values.sensor "capabilities" "NET_RAW" "reads" $reads }}
{{- include "netguard.agent" (set $sensor "config" (include "netguard.sensorConfig" .)) }}
{{- end }}
