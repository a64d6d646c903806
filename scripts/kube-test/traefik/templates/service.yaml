apiVersion: v1
kind: Service
metadata:
  name: traefik
  labels: {{- include "traefik.labels" . | nindent 4 }}
spec:
  type: LoadBalancer
  {{- with .Values.service.spec }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  selector: {{- include "traefik.selector" . | nindent 4 }}
  ports:
    {{- range $name, $port := .Values.ports }}
    {{- if $port.exposedPort }}
    - name: {{ $name }}
      port: {{ $port.exposedPort }}
      targetPort: {{ $name }}
      {{- with $port.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
    {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: traefik
  labels: {{- include "traefik.labels" . | nindent 4 }}
  annotations: {ingressclass.kubernetes.io/is-default-class: "true"}
spec: {controller: traefik.io/ingress-controller}
