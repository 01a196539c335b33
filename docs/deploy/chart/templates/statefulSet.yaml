{{- $name := include "zabra.name" . }}
{{- $domain := include "zabra.domain" . }}
{{- $isTls := include "zabra.tlsSecret" . }}
{{- $scheme := empty $isTls | ternary "HTTP" "HTTPS" }}
{{- $selector := dict "matchLabels" (include "zabra.servers" . | fromYaml) | toJson }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "zabra.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-members
  # Nothing in the template depends on it, so that a new number restarts no server.
  replicas: {{ .Values.replicas }}
  # One server alone never becomes ready, so all start at once. Updates still go one by one.
  podManagementPolicy: Parallel
  # With a partition, a pod that is deleted during an update comes back as a new one.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  selector: {{ $selector }}
  template:
    metadata:
      {{- include "zabra.podMetadata" (list . "server") | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      # A server that is scaled away waits until it is no member.
      terminationGracePeriodSeconds: 60
      {{- include "zabra.pod" . | nindent 6 }}
      {{- if ne .Values.spread.nodes "none" }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.spread.nodes "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: {{ $selector }} }
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: {{ $selector }} }
          {{- end }}
      {{- end }}
      {{- if ne .Values.spread.zones "none" }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector: {{ $selector }}
      {{- end }}
      containers:
        - name: zookeeper
          {{- include "zabra.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - |
              {{- .Files.Get "files/start.sh" | trim | nindent 14 }}
          env:
            - { name: ZABRA_STATEFULSET, value: {{ $name }} }
            - { name: ZABRA_MEMBER_ADDRESS, value: "{{ $name }}-{ordinal}.{{ $domain }}:2888:3888" }
            # Whom a pod without data asks. It is the same for any number of servers.
            - name: ZOO_SERVERS
              value: >-
                {{- range until 3 }}
                server.{{ add1 . }}={{ $name }}-{{ . }}.{{ $domain }}:2888:3888
                {{- end }}
            - { name: ZOO_SUPER_PASSWORD_FILE, value: /super/password }
            {{- if .Values.logins.secret }}
            - { name: SERVER_JVMFLAGS, value: -Dchart.dollar=$ }
            {{- end }}
            {{- include "zabra.config" . | trim | nindent 12 }}
          ports:
            {{- if include "zabra.isPlain" . }}
            - { name: client, containerPort: 2181 }
            {{- end }}
            {{- if $isTls }}
            - { name: tls, containerPort: 2281 }
            {{- end }}
            - { name: quorum, containerPort: 2888 }
            - { name: election, containerPort: 3888 }
            - { name: admin, containerPort: 8080 }
            {{- if .Values.metrics.enabled }}
            - { name: metrics, containerPort: 7000 }
            {{- end }}
          # The Service must send nobody here when the server stops: a client would wait for an address that is gone.
          lifecycle:
            preStop: { exec: { command: [sleep, "5"] } }
          # Loading a large database may take ten minutes.
          startupProbe:
            httpGet: { path: /livez, port: admin, scheme: {{ $scheme }} }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /livez, port: admin, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: admin, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: datalog, mountPath: /datalog }
            - { name: conf, mountPath: /conf }
            - { name: logs, mountPath: /logs }
            - { name: super, mountPath: /super }
            {{- if $isTls }}
            - { name: tls, mountPath: /tls }
            {{- end }}
            {{- if .Values.logins.secret }}
            - { name: logins, mountPath: /logins }
            {{- end }}
      volumes:
        - name: logs
          emptyDir: {}
        {{- include "zabra.volumes" . | nindent 8 }}
        {{- with .Values.logins.secret }}
        - name: logins
          secret: { secretName: {{ quote . }} }
        {{- end }}
  volumeClaimTemplates:
    {{- with .Values.storage }}
    {{- range list (list "data" .size .class) (list "datalog" .logSize (.logClass | default .class)) }}
    - metadata: { name: {{ index . 0 }} }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ index . 1 }} } }
        {{- with index . 2 }}
        storageClassName: {{ quote . }}
        {{- end }}
    {{- end }}
    {{- end }}
