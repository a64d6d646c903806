{{- define "netguard.decoyConfig" -}}
coordinators: [{{ include "netguard.server" . | quote }}]
data_dir: /var/lib/netguard/decoy
decoys:
  listen: {{ toJson .Values.decoy.listen }}
  spare_ports: {{ toJson (.Values.decoy.sparePorts | default list) }}
  keep_files: {{ if .Values.decoy.keepFiles }}on{{ else }}off{{ end }}
{{- /* It may reach no collector of traces. */}}
telemetry: {{ omit (include "netguard.telemetry" . | fromYaml).telemetry "otlp_endpoint" | toJson }}
{{- end }}
{{/* All ports of the decoy, as a JSON list. */}}
{{- define "netguard.decoyPorts" -}}
{{- $usual := dict "ssh" 22 "telnet" 23 "ftp" 21 "http" 80 "https" 443 "mysql" 3306 "smb" 445 "modbus" 502 }}
{{- $ports := .Values.decoy.sparePorts | default list }}
{{- range .Values.decoy.listen }}
{{- $ports = append $ports (regexFind "[0-9]+$" . | default (get $usual .) | int) }}
{{- end }}
{{- toJson $ports }}
{{- end }}
{{- if .Values.decoy.enabled }}
{{- $name := printf "%s-decoy" (include "netguard.name" .) }}
{{- $labels := include "netguard.labels" (dict "root" . "component" "decoy") }}
{{- $selector := include "netguard.selector" (dict "root" . "component" "decoy") }}
{{- $config := include "netguard.decoyConfig" . }}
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
  decoy.yaml: |
    {{- $config | nindent 4 }}
---
# A decoy that is replaced keeps its name, and with its volume its persona, its host keys and its records.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: 1
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    metadata:
      {{- include "netguard.podMetadata" (dict "root" . "component" "decoy" "values" .Values.decoy "config" $config) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      {{- with include "netguard.pull" . }}
      {{- . | nindent 6 }}
      {{- end }}
      terminationGracePeriodSeconds: 30
      {{- include "netguard.restrictedPod" . | nindent 6 }}
        fsGroupChangePolicy: OnRootMismatch
        # Low ports need no capability then. Every level of the Pod Security Standards allows this.
        sysctls:
          - name: net.ipv4.ip_unprivileged_port_start
            value: "0"
      {{- include "netguard.scheduling" (dict "root" . "component" "decoy" "values" .Values.decoy) | nindent 6 }}
      containers:
        - name: decoy
          image: {{ include "netguard.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/bin/netguard-decoy]
          # The decoy enrols when it starts.
          args:
            - run
            - --config=/etc/netguard/decoy.yaml
            {{- include "netguard.credentialOptions" . | nindent 12 }}
          env:
            - name: NETGUARD_DECOY_METRICS
              value: {{ printf "%s:9447" .Values.coordinator.listenAddress | quote }}
            {{- include "netguard.extra" (list .Values.decoy.env 12) }}
          ports:
            {{- range include "netguard.decoyPorts" . | fromJsonArray }}
            - name: tcp-{{ . }}
              containerPort: {{ . }}
            {{- end }}
            - name: metrics
              containerPort: 9447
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
            {{- toYaml .Values.decoy.resources | nindent 12 }}
          {{- include "netguard.restricted" . | nindent 10 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard
            - name: config
              mountPath: /etc/netguard/decoy.yaml
              subPath: decoy.yaml
              readOnly: true
            {{- include "netguard.credentialMounts" . | nindent 12 }}
            {{- include "netguard.extra" (list .Values.decoy.extraVolumeMounts 12) }}
      volumes:
        {{- if not .Values.decoy.storage }}
        - name: data
          emptyDir: {}
        {{- end }}
        - name: config
          configMap:
            name: {{ $name }}
        {{- include "netguard.credentials" . | nindent 8 }}
        {{- include "netguard.extra" (list .Values.decoy.extraVolumes 8) }}
  {{- with .Values.decoy.storage }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.decoy.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ . }}
  {{- end }}
{{- end }}
