{{- $name := include "zabra.name" . }}
{{- $replicas := int .Values.replicas }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $hadToken := dig "automountServiceAccountToken" true .spec.template.spec }}
{{- $hasToken := dig "automount" true ($.Values.serviceAccount | default dict) }}
{{- if and (gt $replicas 0) (lt $replicas (int .spec.replicas)) (not (and $hadToken $hasToken)) }}
{{- fail (printf "cannot scale from %d to %d servers without a service account token: the deleted pods would stay members, and the ensemble could lose its quorum. First upgrade with replicas=%d and serviceAccount.automount=true, wait for the rollout, and then lower replicas" (int .spec.replicas) $replicas (int .spec.replicas)) }}
{{- end }}
{{- end }}
{{- $volumes := 0 }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if regexMatch (printf "^data(log)?-%s-[0-9]{1,2}$" $name) .metadata.name }}
{{- $volumes = max $volumes (regexFind "[0-9]+$" .metadata.name | atoi | add1) }}
{{- end }}
{{- end }}
# Servers read these files while they cannot query the API server. Unlike a variable, a new value restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-size
  {{- include "zabra.metadata" (list .) | nindent 2 }}
data:
  replicas: {{ quote $replicas }}
  # The highest ID of a server that had a volume claim at the last installation or upgrade.
  volumes: {{ quote $volumes }}
