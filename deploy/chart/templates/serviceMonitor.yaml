{{- if .Values.metrics.serviceMonitor.enabled }}
{{- if not .Values.metrics.enabled }}
{{- fail "metrics.serviceMonitor.enabled is true, but metrics.enabled is false: enable both or disable both" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "zabra.name" . | quote }}
  {{- $metadata := include "zabra.metadata" (list .) | fromYaml }}
  {{- mergeOverwrite $metadata (pick .Values.metrics.serviceMonitor "labels") | toYaml | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "zabra.release" . | nindent 6 }}
      app.kubernetes.io/component: members
  endpoints:
    - port: metrics
      # The labels that the alerts and the dashboard in deploy/monitoring expect.
      relabelings:
        - { action: replace, targetLabel: job, replacement: zookeeper }
        - { action: replace, targetLabel: ensemble, replacement: {{ .Release.Namespace }}/{{ include "zabra.name" . }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
        # The server ID for jmx-exporter.yml is the ordinal plus 1. Relabeling cannot add, so each ordinal has a rule.
        {{- range until 9 }}
        - action: replace
          targetLabel: replicaId
          sourceLabels: [__meta_kubernetes_pod_name]
          regex: .*-{{ . }}
          replacement: {{ add1 . | quote }}
        {{- end }}
{{- end }}
