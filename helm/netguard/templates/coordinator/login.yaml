{{- $name := include "netguard.name" . }}
{{- $labels := include "netguard.labels" (dict "root" . "component" "coordinator") }}
{{- $prefix := printf "%s-%s" $name .Release.Namespace }}
{{- $fleet := printf "%s.%s" .Release.Namespace $name }}
{{- $pods := list }}
{{- range until (int .Values.coordinator.replicas | max 1 | int) }}
{{- $pods = append $pods (printf "%s-%d" $name .) }}
{{- end }}
# For `netguard login`, coordinators read a user's request, ask for that user's role, and answer only their own requests.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $prefix }}-signer
  labels:
    {{- $labels | nindent 4 }}
rules:
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests]
    verbs: [get]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests/approval, certificatesigningrequests/status]
    verbs: [patch]
  - apiGroups: [certificates.k8s.io]
    resources: [signers]
    resourceNames: [netguard.io/{{ $fleet }}]
    verbs: [approve, sign]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $prefix }}-signer
  labels:
    {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $prefix }}-signer
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ .Release.Namespace }}
{{- range $role, $verb := dict "viewer" "view" "operator" "operate" "owner" "own" }}
---
# Bind it with a ClusterRoleBinding to the users and groups that are to be {{ $role }}s of NetGuard.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $prefix }}-{{ $role }}
  labels:
    {{- $labels | nindent 4 }}
rules:
  - apiGroups: [netguard.io]
    resources: [fleets]
    resourceNames: [{{ $fleet }}]
    verbs: [{{ $verb }}]
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ include "netguard.published" $ }}]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $name }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: {{ toJson $pods }}
    verbs: [get]
  # A WebSocket begins with GET, and newer API servers also require `create` for it.
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames: {{ toJson $pods }}
    verbs: [get, create]
{{- end }}
