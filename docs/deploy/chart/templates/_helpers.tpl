{{/* The name of the release names all that it has, so that a release "zookeeper" is reached at zookeeper:2181. */}}
{{- define "zabra.name" -}}
{{- $name := .Chart.IsRoot | ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,43}$" $name) }}
{{- fail (printf "the name %s cannot name a Service and its jobs: begin with a letter, and use at most 44 letters, digits and dashes" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{/* What follows the name of a pod in its host name. */}}
{{- define "zabra.domain" -}}
{{ include "zabra.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "zabra.release" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "zabra.servers" -}}
{{ include "zabra.release" . }}
app.kubernetes.io/component: server
{{- end }}

{{- define "zabra.labels" -}}
{{ include "zabra.release" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Empty without TLS. */}}
{{- define "zabra.tlsSecret" -}}
{{- if and .Values.tls.secret .Values.tls.issuer.name }}
{{- fail "tls.secret and tls.issuer are both set: name a Secret of yours, or an issuer that makes one" }}
{{- else if .Values.tls.issuer.name }}
{{- include "zabra.name" . }}-tls
{{- else }}
{{- .Values.tls.secret }}
{{- end }}
{{- end }}

{{/* Empty if clients must speak TLS. */}}
{{- define "zabra.isPlain" -}}
{{ if or .Values.tls.plainPort (not (include "zabra.tlsSecret" .)) }}true{{ end }}
{{- end }}

{{- define "zabra.superSecret" -}}
{{ .Values.logins.superSecret | default (printf "%s-super" (include "zabra.name" .)) }}
{{- end }}

{{/* What servers and jobs have in common. The first one takes a list: the context and the component. */}}
{{- define "zabra.podMetadata" -}}
{{- $ := first . }}
{{- $own := set (include "zabra.release" $ | fromYaml) "app.kubernetes.io/component" (last .) -}}
labels: {{- merge $own ($.Values.podLabels | default dict) | toYaml | nindent 2 }}
{{- with $.Values.podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "zabra.pod" -}}
# Otherwise Kubernetes sets variables such as ZOOKEEPER_PORT.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key := list "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "zabra.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion | default "latest") | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources: {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "zabra.volumes" -}}
# In memory, as it gets keys and passwords.
- name: conf
  emptyDir: { medium: Memory }
- name: super
  secret:
    secretName: {{ include "zabra.superSecret" . | quote }}
    items: [{ key: password, path: password }]
{{- with include "zabra.tlsSecret" . }}
- name: tls
  secret:
    secretName: {{ quote . }}
    # If one is missing, the pod's events name it.
    items: [{ key: tls.key, path: tls.key }, { key: tls.crt, path: tls.crt }, { key: ca.crt, path: ca.crt }]
{{- end }}
{{- end }}
