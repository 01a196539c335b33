# A three-server ensemble: kubectl apply -f kubernetes.yaml
# Clients in the namespace connect to zookeeper:2181. To scale, change only `replicas`, or run:
#   kubectl scale statefulset/zookeeper --replicas=5
#
# Optional: create the superuser "super", who bypasses all ACLs and can back up and restore all data:
#   kubectl create secret generic zookeeper-super --from-literal=password="$(openssl rand -hex 20)"

apiVersion: v1
kind: Service
metadata:
  name: zookeeper
  labels: { app: zookeeper }
spec:
  selector: { app: zookeeper }
  ports:
    - { name: client, port: 2181 }
---
# Gives each server a DNS name. Servers must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: zookeeper-members
  labels: { app: zookeeper }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: zookeeper }
  ports:
    - { name: client, port: 2181 }
    - { name: quorum, port: 2888 }
    - { name: election, port: 3888 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zookeeper
  labels: { app: zookeeper }
spec:
  # Kubernetes rounds up, so this is at least a majority at every size. It allows no eviction with one or two servers,
  # and one at a time with three to five.
  minAvailable: 66%
  selector:
    matchLabels: { app: zookeeper }
---
# Anyone who can reach the quorum and election ports can act as a member. Clients and probes are not restricted.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zookeeper
  labels: { app: zookeeper }
spec:
  podSelector:
    matchLabels: { app: zookeeper }
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: client }
        - { port: admin }
    - ports:
        - { port: quorum }
        - { port: election }
      from:
        - podSelector:
            matchLabels: { app: zookeeper }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: zookeeper
  labels: { app: zookeeper }
---
# Servers read the replica count, their peers' pods, and the list of volume claims. They change nothing.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: zookeeper
  labels: { app: zookeeper }
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [zookeeper], verbs: [get] }
  - { apiGroups: [""], resources: [pods], verbs: [get] }
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: zookeeper
  labels: { app: zookeeper }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: zookeeper }
subjects:
  - { kind: ServiceAccount, name: zookeeper }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zookeeper
  labels: { app: zookeeper }
spec:
  serviceName: zookeeper-members
  replicas: 3
  # A server without a quorum never becomes ready, so start all pods at once. Updates replace ready pods one by one.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector:
    matchLabels: { app: zookeeper }
  template:
    metadata:
      labels: { app: zookeeper }
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: zookeeper }
      serviceAccountName: zookeeper
      # During a scale-down, a server waits up to 45 s for the leader to remove it from the ensemble.
      terminationGracePeriodSeconds: 60
      # Otherwise Kubernetes sets variables such as ZOOKEEPER_PORT.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: zookeeper
          # Replace this with the image that you built from deploy/Dockerfile and pushed.
          image: registry.example.com/zabra:0.4.0
          # The pod zookeeper-0 is server.1.
          command:
            - sh
            - -c
            - export ZOO_MY_ID=$((${HOSTNAME##*-} + 1)) && exec /docker-entrypoint.sh zkServer.sh start-foreground
          env:
            - name: ZABRA_STATEFULSET
              value: zookeeper
            # Read at each container start. See "Copying the volumes" in docs/reference/kubernetes.md.
            - name: ZABRA_ADOPT_VOLUMES
              valueFrom: { configMapKeyRef: { name: zookeeper-adopt-volumes, key: enabled, optional: true } }
            # Used in the commands that the log and `zabra doctor` suggest.
            - name: ZABRA_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: ZABRA_MEMBER_ADDRESS
              value: zookeeper-{ordinal}.zookeeper-members:2888:3888;2181
            # The servers that an empty pod contacts. Never change this list once the ensemble has data.
            - name: ZOO_SERVERS
              value: >-
                server.1=zookeeper-0.zookeeper-members:2888:3888;2181
                server.2=zookeeper-1.zookeeper-members:2888:3888;2181
                server.3=zookeeper-2.zookeeper-members:2888:3888;2181
            # The name of a new pod may not resolve yet when its server starts to listen.
            - name: ZOO_CFG_EXTRA
              value: quorumListenOnAllIPs=true
            - name: ZOO_AUTOPURGE_PURGEINTERVAL
              value: "1"
            - name: ZOO_SUPER_PASSWORD
              valueFrom:
                secretKeyRef: { name: zookeeper-super, key: password, optional: true }
          ports:
            - { name: client, containerPort: 2181 }
            - { name: quorum, containerPort: 2888 }
            - { name: election, containerPort: 3888 }
            - { name: admin, containerPort: 8080 }
          # Let the Service stop routing clients to this pod before the server stops.
          lifecycle:
            preStop: { exec: { command: [sleep, "5"] } }
          # Loading a large database may take ten minutes.
          startupProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            # Near the limit, the server rejects writes that add data.
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: datalog, mountPath: /datalog }
            - { name: conf, mountPath: /conf }
            - { name: logs, mountPath: /logs }
      volumes:
        - name: conf
          emptyDir: {}
        - name: logs
          emptyDir: {}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
    # The transaction log. Writes are fastest if this volume is on a dedicated disk.
    - metadata: { name: datalog }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
