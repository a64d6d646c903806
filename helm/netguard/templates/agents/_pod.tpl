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
nodeSelector:
  {{- include "netguard.nodeSelector" .Values.agents.nodeSelector | nindent 2 }}
{{- with .Values.agents.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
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

{{/* A container that has only these capabilities. */}}
{{- define "netguard.capabilities" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
    add: [{{ . }}]
{{- end }}
