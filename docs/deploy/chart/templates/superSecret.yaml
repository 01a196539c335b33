{{- if not .Values.logins.superSecret }}
{{- $name := include "zabra.superSecret" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "zabra.labels" . | nindent 4 }}
data:
  # An upgrade keeps the password.
  password: {{ lookup "v1" "Secret" .Release.Namespace $name | dig "data" "password" (randAlphaNum 32 | b64enc) }}
{{- end }}
