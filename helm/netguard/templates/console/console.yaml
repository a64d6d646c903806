{{- define "netguard.consoleConfig" -}}
coordinators: [{{ include "netguard.server" . | quote }}]
data_dir: /var/lib/netguard/console
listen: {{ printf "%s:7445" .Values.coordinator.listenAddress | quote }}
metrics: {{ printf "%s:9448" .Values.coordinator.listenAddress | quote }}
{{- with .Values.console.publicUrl }}
public_url: {{ . | quote }}
{{- end }}
{{- if .Values.console.tlsSecret }}
tls:
  certificate: /etc/netguard/certificate/tls.crt
  key: /etc/netguard/certificate/tls.key
{{- end }}
{{- with .Values.console.trustedProxies }}
trusted_proxies: {{ toJson . }}
{{- end }}
{{ include "netguard.telemetry" . }}
{{- end }}
{{- if .Values.console.enabled }}
{{- $name := printf "%s-console" (include "netguard.name" .) }}
{{- $labels := include "netguard.labels" (dict "root" . "component" "console") }}
{{- $selector := include "netguard.selector" (dict "root" . "component" "console") }}
{{- $config := include "netguard.consoleConfig" . }}
{{- with .Values.console.config }}
{{- $config = printf "%s\n%s" $config (include "netguard.furtherConfig" (dict "own" $config "config" . "value" "console.config")) }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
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
  console.yaml: |
    {{- $config | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  {{- if not .Values.console.autoscaling.maxReplicas }}
  replicas: {{ .Values.console.replicas }}
  {{- end }}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    metadata:
      {{- include "netguard.podMetadata" (dict "root" . "component" "console" "values" .Values.console "config" $config) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      {{- with include "netguard.pull" . }}
      {{- . | nindent 6 }}
      {{- end }}
      terminationGracePeriodSeconds: 30
      {{- include "netguard.restrictedPod" . | nindent 6 }}
      {{- include "netguard.scheduling" (dict "root" . "component" "console" "values" .Values.console "antiAffinity" "soft") | nindent 6 }}
      containers:
        - name: console
          image: {{ include "netguard.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/bin/netguard-console]
          # The console enrols when it starts.
          args:
            - run
            - --config=/etc/netguard/console.yaml
            {{- include "netguard.credentialOptions" . | nindent 12 }}
          {{- with .Values.console.env }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: console
              containerPort: 7445
            - name: metrics
              containerPort: 9448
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
          # It answers until the ingress controllers know that it stops.
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          resources:
            {{- toYaml .Values.console.resources | nindent 12 }}
          {{- include "netguard.restricted" . | nindent 10 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/console
            - name: config
              mountPath: /etc/netguard/console.yaml
              subPath: console.yaml
              readOnly: true
            {{- include "netguard.credentialMounts" . | nindent 12 }}
            {{- if .Values.console.tlsSecret }}
            - name: certificate
              mountPath: /etc/netguard/certificate
              readOnly: true
            {{- end }}
            {{- if .Values.console.secret }}
            - name: secrets
              mountPath: /etc/netguard/secrets
              readOnly: true
            {{- end }}
            {{- include "netguard.extra" (list .Values.console.extraVolumeMounts 12) }}
      volumes:
        # The key is deleted with the pod. The next pod enrols again.
        - name: data
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: config
          configMap:
            name: {{ $name }}
        {{- with .Values.console.tlsSecret }}
        - name: certificate
          secret:
            secretName: {{ . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.console.secret }}
        - name: secrets
          secret:
            secretName: {{ . }}
            defaultMode: 0440
        {{- end }}
        {{- include "netguard.credentials" . | nindent 8 }}
        {{- include "netguard.extra" (list .Values.console.extraVolumes 8) }}
---
{{ include "netguard.disruptionBudget" (dict "root" . "component" "console" "name" $name) }}
{{- end }}
