{{/* The usual values of a chart, which each component has. `values` is the section of the component. */}}

{{/* The labels and annotations of a pod. Those of the chart win, since selectors rest on them. Parameters: root, component, values, config (a change of it restarts the pod). */}}
{{- define "netguard.podMetadata" -}}
labels:
  {{- merge (include "netguard.labels" . | fromYaml) (.values.podLabels | default dict) | toYaml | nindent 2 }}
annotations:
  {{- merge (dict "checksum/config" (sha256sum .config)) (.values.podAnnotations | default dict) | toYaml | nindent 2 }}
{{- end }}

{{/* The nodes that a pod may run on. Each kind of `affinity` replaces the chart's of that kind. Parameters: root, component, values, and antiAffinity (`soft` or `hard`) to keep the pods apart. */}}
{{- define "netguard.scheduling" -}}
{{- $affinity := dict }}
{{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "netguard.selector" . | fromYaml)) }}
{{- if eq (.antiAffinity | default "") "hard" }}
{{- $_ := set $affinity "podAntiAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $apart)) }}
{{- else if .antiAffinity }}
{{- $preferred := dict "weight" 100 "podAffinityTerm" $apart }}
{{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list $preferred)) }}
{{- end }}
{{- range $kind, $terms := .values.affinity }}
{{- $_ := set $affinity $kind $terms }}
{{- end -}}
nodeSelector:
  {{- include "netguard.nodeSelector" .values.nodeSelector | nindent 2 }}
{{- with .values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The user's further entries of a list, such as `env`, on lines of their own. Parameters: the entries, and their indentation. */}}
{{- define "netguard.extra" -}}
{{- with first . }}{{ toYaml . | nindent (last $) }}{{ end }}
{{- end }}
