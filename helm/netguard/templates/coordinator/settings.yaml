{{- $name := include "netguard.name" . }}
{{- $fleet := .Values.fleet }}
{{- if and .Values.policy.mode $fleet.file }}
{{- fail "policy.mode and fleet.file are both set: put the mode into the policy of that file" }}
{{- end }}
{{- $file := $fleet.file }}
{{- /* Helm removes a value that is set to null only if the chart has a default for it. */}}
{{- $policy := dict }}
{{- range $field, $value := .Values.policy }}
{{- if not (kindIs "invalid" $value) }}
{{- $_ := set $policy $field $value }}
{{- end }}
{{- end }}
{{- if omit $policy "mode" }}
{{- if $fleet.file }}
{{- fail "policy and fleet.file are both set: put the policy into that file" }}
{{- end }}
{{- $_ := required "the values under policy replace the whole policy: also set policy.mode" .Values.policy.mode }}
{{- $file = toYaml (dict "policy" $policy) }}
{{- end }}
{{- if or .Values.policy.mode $file }}
{{- $labels := include "netguard.labels" (dict "root" . "component" "settings") }}
{{- with $file }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-fleet
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
data:
  fleet.yaml: {{ toJson . }}
---
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-settings
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-settings
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 10
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        {{- $labels | nindent 8 }}
    spec:
      {{- $settings := dict "root" . "account" "settings" "role" "admin:owner" "restartPolicy" "OnFailure" }}
      {{- $args := list "policy" "apply" (printf "--mode=%s" .Values.policy.mode) }}
      {{- if $file }}
      {{- $args = compact (list "config" "apply" "/fleet/fleet.yaml" (and $fleet.prune "--prune")) }}
      {{- $secret := and $fleet.secret (dict "secret" (dict "name" $fleet.secret)) }}
      {{- $_ := set $settings "fleet" (compact (list (dict "configMap" (dict "name" (print $name "-fleet"))) $secret)) }}
      {{- end }}
      {{- include "netguard.admin" (set $settings "args" $args) | nindent 6 }}
{{- end }}
