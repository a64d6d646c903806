{{/* Not empty if there is something to send. */}}
{{- define "netguard.relays" -}}
{{- if or .Values.relay.enabled .Values.relay.outputs .Values.relay.alerts .Values.relay.heartbeat }}yes{{ end }}
{{- end }}
{{- define "netguard.relayConfig" -}}
coordinators: [{{ include "netguard.server" . | quote }}]
data_dir: /var/lib/netguard/relay
{{- with .Values.relay.outputs }}
outputs:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.relay.alerts }}
alerts:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.relay.heartbeat }}
heartbeat: {{ toJson . }}
{{- end }}
{{ include "netguard.telemetry" . }}
{{- end }}
{{- if include "netguard.relays" . }}
{{- $name := printf "%s-relay" (include "netguard.name" .) }}
{{- $labels := include "netguard.labels" (dict "root" . "component" "relay") }}
{{- $selector := include "netguard.selector" (dict "root" . "component" "relay") }}
{{- $config := include "netguard.relayConfig" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
  {{- with .Values.relay.serviceAccountAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
data:
  relay.yaml: |
    {{- $config | nindent 4 }}
---
# A relay that is replaced keeps its name, under which it is enrolled.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.relay.replicas }}
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    metadata:
      {{- include "netguard.podMetadata" (dict "root" . "component" "relay" "values" .Values.relay "config" $config) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      {{- with include "netguard.pull" . }}
      {{- . | nindent 6 }}
      {{- end }}
      terminationGracePeriodSeconds: 30
      {{- include "netguard.restrictedPod" . | nindent 6 }}
      {{- include "netguard.scheduling" (dict "root" . "component" "relay" "values" .Values.relay "antiAffinity" "soft") | nindent 6 }}
      containers:
        - name: relay
          image: {{ include "netguard.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/bin/netguard-relay]
          # The relay enrols when it starts.
          args:
            - run
            - --config=/etc/netguard/relay.yaml
            {{- include "netguard.credentialOptions" . | nindent 12 }}
          env:
            - name: NETGUARD_RELAY_METRICS
              value: {{ printf "%s:9449" .Values.coordinator.listenAddress | quote }}
            {{- include "netguard.extra" (list .Values.relay.env 12) }}
          ports:
            - name: metrics
              containerPort: 9449
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            {{- toYaml .Values.relay.resources | nindent 12 }}
          {{- include "netguard.restricted" . | nindent 10 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/relay
            # Files for a bucket are written here first.
            - name: temporary
              mountPath: /tmp
            - name: config
              mountPath: /etc/netguard/relay.yaml
              subPath: relay.yaml
              readOnly: true
            {{- include "netguard.credentialMounts" . | nindent 12 }}
            {{- if .Values.relay.secret }}
            - name: secrets
              mountPath: /etc/netguard/secrets
              readOnly: true
            {{- end }}
            {{- include "netguard.extra" (list .Values.relay.extraVolumeMounts 12) }}
      volumes:
        # The key is deleted with the pod. The next pod enrols again.
        - name: data
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: temporary
          emptyDir: {}
        - name: config
          configMap:
            name: {{ $name }}
        {{- with .Values.relay.secret }}
        - name: secrets
          secret:
            secretName: {{ . }}
            defaultMode: 0440
        {{- end }}
        {{- include "netguard.credentials" . | nindent 8 }}
        {{- include "netguard.extra" (list .Values.relay.extraVolumes 8) }}
---
{{ include "netguard.disruptionBudget" (dict "root" . "component" "relay" "name" $name) }}
{{- end }}
