{{- $external := .Values.coordinator.external | default dict }}
{{- if and $external.address (not $external.enabled) }}
{{- fail "coordinator.external.address needs coordinator.external.enabled" }}
{{- end }}
{{- if $external.enabled }}
{{- $type := $external.type | default "LoadBalancer" }}
{{- $port := regexFind "[0-9]+$" ($external.address | default "") }}
# A Service of its own, so that the port for bouncers stays inside the cluster.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "netguard.name" . }}-external
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netguard.labels" (dict "root" . "component" "coordinator") | nindent 4 }}
  {{- with $external.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $type }}
  {{- if ne $type "ClusterIP" }}
  {{- /* With Local, coordinators see the addresses of hosts, but only the nodes that have a coordinator answer. */}}
  externalTrafficPolicy: {{ $external.externalTrafficPolicy | default (eq $type "NodePort" | ternary "Cluster" "Local") }}
  {{- end }}
  {{- with $external.loadBalancerSourceRanges }}
  {{- if ne $type "LoadBalancer" }}
  {{- fail "coordinator.external.loadBalancerSourceRanges needs the type LoadBalancer" }}
  {{- end }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  ipFamilyPolicy: PreferDualStack
  selector:
    {{- include "netguard.selector" (dict "root" . "component" "coordinator") | nindent 4 }}
  ports:
    - name: agents
      port: {{ eq $type "LoadBalancer" | ternary $port "" | default 7443 }}
      targetPort: agents
      {{- with $external.nodePort | default (eq $type "NodePort" | ternary $port "") }}
      nodePort: {{ . }}
      {{- end }}
{{- end }}
