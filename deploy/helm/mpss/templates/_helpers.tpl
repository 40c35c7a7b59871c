{{- define "mpss.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "mpss.labels" -}}
{{ include "mpss.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{/* The port of each listener, as YAML. */}}
{{- define "mpss.ports" -}}
{{- range $offset, $name := list "public" "peer" "raft" "portal" "sp" "operator" "metrics" }}
{{ $name }}: {{ add $.Values.firstPort $offset }}
{{- end }}
{{- end }}

{{/* The fields that both containers have. */}}
{{- define "mpss.container" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
resources: {{- toYaml .Values.resources | nindent 2 }}
env:
  - name: MPSS_CONFIG
    value: /run/mpss/etc/node.toml
  {{- range $key, $value := .Values.settings }}
  - name: MPSS__{{ $key | upper | replace "." "__" }}
    {{- /* Helm reads numbers as floating point, and would print 8000000 as 8e+06. */}}
    value: {{ ternary (int64 $value) $value (kindIs "float64" $value) | quote }}
  {{- end }}
  {{- with .Values.secrets.command }}
  - name: MPSS__SECRETS__COMMAND
    value: {{ join "," . | quote }}
  {{- end }}
  {{- with .Values.secrets.env }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{- define "mpss.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests:
    storage: {{ .size }}
{{- end }}
