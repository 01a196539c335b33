{{- if .Values.tls.issuer.name }}
{{- $name := include "zabra.name" . }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{- include "zabra.labels" . | nindent 4 }}
spec:
  secretName: {{ include "zabra.tlsSecret" . }}
  issuerRef: {{- toYaml .Values.tls.issuer | nindent 4 }}
  commonName: {{ $name }}
  dnsNames:
    - "*.{{ include "zabra.domain" . }}"
    # A server knows one that joins by the name of its address. CoreDNS may give this one.
    - "*.{{ $name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}"
    - {{ $name }}
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
    # For port-forward, and for tools in a server's pod.
    - localhost
  # Servers are clients of each other.
  usages: [digital signature, key encipherment, server auth, client auth]
  privateKey: { rotationPolicy: Always }
{{- end }}
