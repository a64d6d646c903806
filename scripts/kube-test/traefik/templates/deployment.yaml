apiVersion: apps/v1
kind: Deployment
metadata:
  name: traefik
  labels: {{- include "traefik.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.deployment.replicas }}
  strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 1}}
  selector:
    matchLabels: {{- include "traefik.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "traefik.labels" . | nindent 8 }}
    spec:
      serviceAccountName: traefik
      affinity: {{ toJson .Values.affinity }}
      containers:
        - name: traefik
          image: docker.io/traefik:{{ .Chart.AppVersion }}
          args: {{- include "traefik.arguments" . | nindent 12 }}
          env: [{name: USER, value: traefik}]
          ports:
            {{- range $name, $port := .Values.ports }}
            - {name: {{ $name }}, containerPort: {{ $port.port }}}
            {{- end }}
          readinessProbe:
            httpGet: {path: /ping, port: {{ .Values.ports.traefik.port }}}
            {{- toYaml .Values.readinessProbe | nindent 12 }}
          lifecycle: {{ toJson .Values.deployment.lifecycle }}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- range .Values.volumes }}
            - {name: {{ replace "." "-" .name }}, mountPath: {{ .mountPath }}, readOnly: true}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- range .Values.volumes }}
        - name: {{ replace "." "-" .name }}
          {{ .type }}: { {{- eq .type "secret" | ternary "secretName" "name" }}: {{ .name -}} }
        {{- end }}
