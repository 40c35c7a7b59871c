apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "mpss.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-nodes
  replicas: {{ .Values.replicas }}
  # No pod is ready before a majority runs. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "mpss.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "mpss.labels" . | nindent 8 }}
      annotations:
        kubectl.kubernetes.io/default-container: mpss
        mpss/secret-revision: {{ .Values.secretRevision | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      # Kubernetes would add variables such as MPSS_PUBLIC_PORT for every Service.
      enableServiceLinks: false
      # The drain takes http.drain_grace_ms, and the shutdown at most 15 s.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          {{- $selector := dict "matchLabels" (include "mpss.selector" . | fromYaml) }}
          {{- $term := dict "topologyKey" .Values.antiAffinity.topologyKey "labelSelector" $selector }}
          {{- if eq .Values.antiAffinity.type "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $term) | toYaml | nindent 12 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.sites.topologyKey }}
          maxSkew: 1
          labelSelector:
            matchLabels: {{- include "mpss.selector" . | nindent 14 }}
          {{- if eq .Values.sites.type "required" }}
          # With fewer sites, each gets one pod and the others stay pending.
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          {{- else }}
          whenUnsatisfiable: ScheduleAnyway
          {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      initContainers:
        # Selects the settings of this pod by its host name.
        - name: install
          args: [node, install, /run/secrets/mpss, --into, /run/mpss/etc, --no-check]
          {{- include "mpss.container" . | nindent 10 }}
          volumeMounts:
            {{- with $.Values.secrets.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
            - {name: secret, mountPath: /run/secrets/mpss, readOnly: true}
            - {name: settings, mountPath: /run/mpss}
        {{- with .Values.restore.from }}
        - name: restore
          args: {{ concat (list "backup" "restore" "--same-group" "--from" (printf "/var/backups/mpss/%s" .)) $.Values.restore.options | toJson }}
          {{- include "mpss.container" $ | nindent 10 }}
          volumeMounts:
            {{- with $.Values.secrets.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
            - {name: settings, mountPath: /run/mpss}
            - {name: data, mountPath: /var/lib/mpss}
            - {name: backup, mountPath: /var/backups/mpss}
        {{- end }}
        {{- with .Values.quarantine.entry }}
        - name: quarantine
          args: {{ list "data" "quarantine" "--entry" (int64 . | toString) "--reason" (required "quarantine.reason is needed for the audit log" $.Values.quarantine.reason) | toJson }}
          {{- include "mpss.container" $ | nindent 10 }}
          volumeMounts:
            {{- with $.Values.secrets.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
            - {name: settings, mountPath: /run/mpss}
            - {name: data, mountPath: /var/lib/mpss}
        {{- end }}
      containers:
        - name: mpss
          args: [serve]
          {{- include "mpss.container" . | nindent 10 }}
          ports:
            {{- range $name, $port := include "mpss.ports" . | fromYaml }}
            - {name: {{ $name }}, containerPort: {{ $port }}}
            {{- end }}
          volumeMounts:
            {{- with $.Values.secrets.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
            - {name: settings, mountPath: /run/mpss}
            - {name: data, mountPath: /var/lib/mpss}
            - {name: backup, mountPath: /var/backups/mpss}
          # Allows an hour for replaying the log and rebuilding the journal's index.
          startupProbe:
            httpGet: {path: /healthz, port: metrics, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          # /healthz does not depend on a quorum, so the loss of two pods does not restart the third.
          livenessProbe:
            httpGet: {path: /healthz, port: metrics, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/mpss, node, drain]
      volumes:
        {{- with .Values.secrets.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
        - name: secret
          secret:
            secretName: {{ .Values.secretName | default .Release.Name }}
            defaultMode: 288 # 0440
        # In memory, so that the disk key is never stored beside the data that it encrypts.
        - name: settings
          emptyDir: {medium: Memory, sizeLimit: 4Mi}
        {{- with .Values.storage.backup.existingClaim }}
        - name: backup
          persistentVolumeClaim:
            claimName: {{ . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "mpss.claim" .Values.storage.data | nindent 8 }}
    {{- if not .Values.storage.backup.existingClaim }}
    - metadata:
        name: backup
      spec: {{- include "mpss.claim" .Values.storage.backup | nindent 8 }}
    {{- end }}
