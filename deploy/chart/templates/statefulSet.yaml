{{- $name := include "zabra.name" . }}
{{- $domain := include "zabra.podDomain" . }}
{{- $isTls := include "zabra.tlsSecret" . }}
{{- $scheme := empty $isTls | ternary "HTTP" "HTTPS" }}
{{- $selector := dict "matchLabels" (include "zabra.servers" . | fromYaml) }}
{{- $prefix := .Chart.IsRoot | ternary "" (printf "%s." .Chart.Name) }}
{{- if and .Values.image.digest .Values.image.tag }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $image := $.Values.image }}
{{- range .spec.template.spec.containers }}
{{- if and (eq .name "zookeeper") (hasSuffix $image.digest .image) (not (contains (printf ":%s@" $image.tag) .image)) }}
{{- fail "image.tag has changed, but image.digest still pins the running image: set the new digest, or clear it with --set image.digest=" }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- range .Values.extraVolumes }}
{{- if has .name (list "data" "datalog" "conf" "logs" "super" "tls" "logins" "size") }}
{{- fail (printf "extraVolumes has a volume named %s, which the chart reserves: rename it" .name) }}
{{- end }}
{{- end }}
{{- range .Values.extraVolumeMounts }}
{{- if has (clean .mountPath) (list "/data" "/datalog" "/conf" "/logs" "/super" "/tls" "/logins" "/size") }}
{{- fail (printf "extraVolumeMounts has the path %s, which the chart reserves: choose another path" .mountPath) }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  {{- include "zabra.metadata" (list .) | nindent 2 }}
spec:
  serviceName: {{ $name }}-members
  # The pod template does not depend on the replica count, so scaling restarts no server.
  replicas: {{ include "zabra.replicas" . }}
  {{- with include "zabra.sizeWarning" . }}
  # {{ . }}
  {{- end }}
  {{- with .Values.minReadySeconds }}
  minReadySeconds: {{ . }}
  {{- end }}
  # A server without a quorum never becomes ready, so start all pods at once. Updates replace ready pods one by one.
  podManagementPolicy: Parallel
  {{- if eq ((.Values.updateStrategy).type | default "") "OnDelete" }}
  updateStrategy: { type: OnDelete }
  {{- else }}
  # With a partition, a pod that is deleted during an update is recreated from the new revision.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  {{- end }}
  selector: {{- toYaml $selector | nindent 4 }}
  template:
    metadata:
      {{- include "zabra.podMetadata" (list . "server") | nindent 6 }}
    spec:
      automountServiceAccountToken: {{ include "zabra.hasToken" . | default false }}
      # During a scale-down, a server waits until it is removed from the ensemble.
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 60 }}
      {{- include "zabra.pod" . | nindent 6 }}
      {{- $affinity := .Values.affinity | default dict | deepCopy }}
      {{- if not (or $affinity.podAntiAffinity (eq .Values.spread.nodes "none")) }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
      {{- $required := dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term) }}
      {{- $preferred := dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term)) }}
      {{- $_ := set $affinity "podAntiAffinity" (eq .Values.spread.nodes "required" | ternary $required $preferred) }}
      {{- end }}
      {{- with $affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $constraints := .Values.topologySpreadConstraints }}
      {{- if not (or $constraints (eq .Values.spread.zones "none")) }}
      {{- $action := eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
      {{- $constraints = list (dict "topologyKey" "topology.kubernetes.io/zone" "maxSkew" 1 "whenUnsatisfiable" $action) }}
      {{- end }}
      {{- with $constraints }}
      topologySpreadConstraints:
        {{- range . }}
        {{- set (deepCopy .) "labelSelector" (.labelSelector | default $selector) | list | toYaml | nindent 8 }}
        {{- end }}
      {{- end }}
      {{- with .Values.extraInitContainers }}
      initContainers: {{- toYaml . | nindent 8 }}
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
            - { name: ZABRA_STATEFULSET, value: {{ quote $name }} }
            - { name: ZABRA_SIZE_DIR, value: /size }
            # Use the pod's actual namespace, because a backup tool may restore this StatefulSet into another one.
            - { name: ZABRA_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            # Used in the commands that the log and `zabra doctor` suggest.
            - name: ZABRA_SCALE_COMMAND
              value: >-
                helm upgrade {{ .Release.Name }} {{ .Chart.IsRoot | ternary "deploy/chart" "." }} -n $(ZABRA_NAMESPACE)
                --reuse-values --set {{ $prefix }}replicaCount= --set {{ $prefix }}replicas={replicas}
            - { name: ZABRA_MEMBER_ADDRESS, value: "{{ $name }}-{ordinal}.{{ $domain }}:2888:3888" }
            # The servers that a pod without data contacts. The list is the same for any number of replicas.
            - name: ZOO_SERVERS
              value: >-
                {{- range until 3 }}
                server.{{ add1 . }}={{ $name }}-{{ . }}.{{ $domain }}:2888:3888
                {{- end }}
            # Read at each container start. See "Copying the volumes" in docs/reference/kubernetes.md.
            - name: ZABRA_ADOPT_VOLUMES
              valueFrom: { configMapKeyRef: { name: {{ $name }}-adopt-volumes, key: enabled, optional: true } }
            - { name: ZOO_SUPER_PASSWORD_FILE, value: /super/password }
            {{- include "zabra.config" . | trim | nindent 12 }}
            {{- include "zabra.extraEnv" . | trim | nindent 12 }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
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
          # Let the Service stop routing clients to this pod first. Otherwise they would wait on a dead address.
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
            - { name: size, mountPath: /size }
            {{- if $isTls }}
            - { name: tls, mountPath: /tls }
            {{- end }}
            {{- if .Values.logins.secret }}
            - { name: logins, mountPath: /logins }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: logs
          emptyDir: {}
        - name: size
          configMap: { name: {{ $name }}-size }
        {{- include "zabra.volumes" . | nindent 8 }}
        {{- with .Values.logins.secret }}
        - name: logins
          secret: { secretName: {{ quote . }} }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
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
