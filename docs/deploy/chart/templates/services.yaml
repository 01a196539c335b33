apiVersion: v1
kind: Service
metadata:
  name: {{ include "zabra.name" . }}
  labels: {{- include "zabra.labels" . | nindent 4 }}
spec:
  selector: {{- include "zabra.servers" . | nindent 4 }}
  ports:
    {{- if include "zabra.isPlain" . }}
    - { name: client, port: 2181 }
    {{- end }}
    {{- if include "zabra.tlsSecret" . }}
    - { name: tls, port: 2281 }
    {{- end }}
    - { name: admin, port: 8080 }
---
# Gives each server a name. Servers must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "zabra.name" . }}-members
  labels: {{- include "zabra.labels" . | nindent 4 }}
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "zabra.servers" . | nindent 4 }}
  ports:
    - { name: quorum, port: 2888 }
    - { name: election, port: 3888 }
    {{- if .Values.metrics.enabled }}
    - { name: metrics, port: 7000 }
    {{- end }}
