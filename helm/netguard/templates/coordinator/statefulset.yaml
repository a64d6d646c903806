{{- $name := include "netguard.name" . }}
{{- $selector := include "netguard.selector" (dict "root" . "component" "coordinator") }}
{{- $peers := printf "$(POD_NAME).%s-peers.%s.svc" $name .Release.Namespace }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netguard.labels" (dict "root" . "component" "coordinator") | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.coordinator.replicas }}
  # After a power failure, a majority must have started before any coordinator becomes ready.
  podManagementPolicy: Parallel
  # A coordinator that has left the cluster must not return with its old disk.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Delete
  minReadySeconds: 5
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    metadata:
      {{- include "netguard.podMetadata" (dict "root" . "component" "coordinator" "values" .Values.coordinator "config" (include (print $.Template.BasePath "/coordinator/config.yaml") .)) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      {{- with include "netguard.pull" . }}
      {{- . | nindent 6 }}
      {{- end }}
      priorityClassName: {{ .Values.coordinator.priorityClassName }}
      # Leaving the cluster takes up to 45 s, and stopping up to 10 s.
      terminationGracePeriodSeconds: 75
      {{- include "netguard.restrictedPod" . | nindent 6 }}
        # With Always, every start would make the private keys readable for the group.
        fsGroupChangePolicy: OnRootMismatch
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- $selector | nindent 14 }}
      {{- include "netguard.scheduling" (dict "root" . "component" "coordinator" "values" .Values.coordinator "antiAffinity" .Values.coordinator.antiAffinity) | nindent 6 }}
      containers:
        - name: coordinator
          image: {{ include "netguard.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/bin/netguard-coordinator]
          args: [run, --config=/etc/netguard/coordinator.yaml]
          env:
            {{- include "netguard.podVariables" . | nindent 12 }}
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: NETGUARD_ADVERTISE_AGENTS
              value: {{ $peers }}:7443
            - name: NETGUARD_ADVERTISE_PEERS
              value: {{ $peers }}:7444
            # This is for `kubectl exec … netguard-admin`.
            - name: NETGUARD_IDENTITY
              value: /var/lib/netguard/coordinator/owner
            {{- include "netguard.extra" (list .Values.coordinator.env 12) }}
          ports:
            - name: agents
              containerPort: 7443
            - name: peers
              containerPort: 7444
            - name: health
              containerPort: 9443
            {{- if .Values.bouncers.enabled }}
            - name: bouncers
              containerPort: {{ .Values.bouncers.port }}
            {{- end }}
          # A coordinator answers after it has joined, and it may have to wait for the first pod.
          startupProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/netguard-coordinator, leave, --config=/etc/netguard/coordinator.yaml]
          resources:
            {{- toYaml .Values.coordinator.resources | nindent 12 }}
          {{- include "netguard.restricted" . | nindent 10 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard
            - name: config
              mountPath: /etc/netguard/coordinator.yaml
              subPath: coordinator.yaml
              readOnly: true
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            {{- if and .Values.bouncers.enabled .Values.bouncers.certManager.enabled }}
            - name: bouncers
              mountPath: /etc/netguard/bouncers
              readOnly: true
            {{- end }}
            {{- if .Values.coordinator.secret }}
            - name: secrets
              mountPath: /etc/netguard/secrets
              readOnly: true
            {{- end }}
            {{- if .Values.feeds.secret }}
            - name: feeds
              mountPath: /etc/netguard/feeds
              readOnly: true
            {{- end }}
            {{- if .Values.geoip.volume }}
            - name: geoip
              mountPath: /var/lib/geoip
              readOnly: true
            {{- end }}
            {{- include "netguard.extra" (list .Values.coordinator.extraVolumeMounts 12) }}
      volumes:
        - name: config
          configMap:
            name: {{ $name }}
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        {{- if and .Values.bouncers.enabled .Values.bouncers.certManager.enabled }}
        - name: bouncers
          secret:
            secretName: {{ $name }}-bouncers
        {{- end }}
        {{- with .Values.coordinator.secret }}
        - name: secrets
          secret:
            secretName: {{ . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.feeds.secret }}
        - name: feeds
          secret:
            secretName: {{ . }}
            defaultMode: 0440
            # Without it, only the feeds that need it fail.
            optional: true
        {{- end }}
        {{- with .Values.geoip.volume }}
        - name: geoip
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- include "netguard.extra" (list .Values.coordinator.extraVolumes 8) }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.coordinator.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.coordinator.storage.size }}
