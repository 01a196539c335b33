{{- if .Values.disruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "zabra.name" . | quote }}
  {{- include "zabra.metadata" (list .) | nindent 2 }}
spec:
  # Kubernetes rounds up, so this is at least a majority at every size, also after `kubectl scale`. It allows no
  # eviction with one or two servers, and one at a time with three to five.
  minAvailable: 66%
  selector:
    matchLabels: {{- include "zabra.servers" . | nindent 6 }}
{{- end }}
