{{/* The fields of a pod that runs on every protected node, in the network of that node. */}}
{{- define "netguard.nodePod" -}}
automountServiceAccountToken: false
{{- with include "netguard.pull" . }}
{{ . }}
{{- end }}
priorityClassName: {{ .Values.agents.priorityClassName }}
hostNetwork: true
dnsPolicy: ClusterFirstWithHostNet
terminationGracePeriodSeconds: 15
securityContext:
  # Only root can use an added capability. All others are dropped.
  runAsUser: 0
  seccompProfile:
    type: RuntimeDefault
  {{- with .Values.agents.seLinuxType }}
  seLinuxOptions:
    type: {{ . }}
  {{- end }}
{{- end }}

{{/* The nodes of such a pod. Parameters: root, affinity. */}}
{{- define "netguard.nodes" -}}
{{- $values := set (pick .root.Values.agents "nodeSelector" "tolerations") "affinity" .affinity }}
{{- include "netguard.scheduling" (dict "root" .root "component" "agents" "values" $values) }}
{{- end }}

{{/* A container that has only these capabilities. */}}
{{- define "netguard.capabilities" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
    add: [{{ . }}]
{{- end }}
