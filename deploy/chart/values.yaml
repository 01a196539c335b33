# docs/reference/helm-values.md is generated from the comments in this file. Values that have no default, such as
# aliases, are described in values.schema.json.

# `helm upgrade --reuse-values` ignores the defaults of a newer chart, so the templates repeat the defaults of the
# values that the schema does not require.

## Image

image:
  # The registry host, which is prepended to the repository.
  registry: ""
  # The image that you built from `deploy/Dockerfile` and pushed.
  repository: zabra
  # The image tag. If it and `image.digest` are empty, the chart uses its `appVersion`, or `latest` in a checkout.
  tag: ""
  # Pins the image to a `sha256:` or `sha512:` digest. The chart rejects an upgrade that changes the tag but not the
  # digest.
  digest: ""
  # The image pull policy.
  pullPolicy: IfNotPresent
  # Names of pull Secrets, which are added to `imagePullSecrets`.
  pullSecrets: []
# Pull Secrets, such as `[{ name: registry }]`.
imagePullSecrets: []
# Values shared with a parent chart. This chart reads `imagePullSecrets` and `imageRegistry`, which overrides
# `image.registry` unless the repository starts with a registry host.
global: {}

## Names and labels

# Names the resources `RELEASE-NAME`, or `RELEASE` if the release name contains this name. Set it only at installation,
# because the servers' addresses and volume names depend on it.
nameOverride: ""
# The exact name of the resources, instead of the release name. Set it only at installation.
fullnameOverride: ""
# The cluster's DNS domain. Set it only at installation, because the servers' addresses depend on it.
clusterDomain: cluster.local
# Labels for every resource and pod. They are never added to selectors or volume claims.
commonLabels: {}
# Annotations for every resource.
commonAnnotations: {}
# Labels for the pods.
podLabels: {}
# Annotations for the pods.
podAnnotations: {}

## Servers

# The number of servers, which you can change at any time. Three servers tolerate one failure, five tolerate two, and
# two tolerate none. `replicaCount` is an alias.
replicas: 3
# The time that a pod has to stop. During a scale-down, a server waits until it is removed from the ensemble.
terminationGracePeriodSeconds: 60
# How long a new pod must be ready before a rolling update continues.
minReadySeconds: 0
updateStrategy:
  # Use `OnDelete` to replace the pods yourself.
  type: RollingUpdate
resources:
  # Resource requests of each server and job.
  requests: { cpu: 500m, memory: 512Mi }
  # Resource limits of each server and job. Near the memory limit, a server rejects writes that add data.
  limits: { memory: 1Gi }
# `zoo.cfg` settings, such as `{ tickTime: 1000, 4lw.commands.whitelist: "srvr,mntr" }`. The chart rejects the settings
# that it manages, such as ports, directories and members. It sets `autopurge.purgeInterval` to 1 unless you override it.
config: {}

## Storage

# Kubernetes rejects an upgrade that changes these values. See "Enlarging the volumes" in the README.
storage:
  # The size of each server's volume for snapshots. An ordinary upgrade cannot change any `storage` value.
  size: 10Gi
  # The storage class of that volume. If empty, the cluster's default class is used.
  class: ""
  # The size of each server's volume for the transaction log. Every write waits for this disk.
  logSize: 10Gi
  # The storage class of the transaction log volume. If empty, `storage.class` is used.
  logClass: ""

## Network

service:
  # The type of the client Service. `NodePort` and `LoadBalancer` expose only the client ports, not the AdminServer.
  type: ClusterIP
  # The plaintext client port. It cannot be 2281, which is always the TLS port.
  port: 2181
  # A fixed node port for the plaintext port, or for the TLS port if that is the only one. Not allowed with `ClusterIP`.
  nodePort: null
  # Annotations for the client Service.
  annotations: {}
  # Labels for the client Service.
  labels: {}
  # The load balancer class. Ignored with `ClusterIP`.
  loadBalancerClass: ""
  # The address ranges that may use the load balancer. Ignored with `ClusterIP`.
  loadBalancerSourceRanges: []
  # The external traffic policy. Ignored with `ClusterIP`.
  externalTrafficPolicy: ""

networkPolicy:
  # Restricts the quorum and election ports to the servers, and the AdminServer to the servers and their jobs.
  enabled: true
  # Who can reach the client ports, as the `from` list of a NetworkPolicy. An empty list allows everyone.
  clients: []
  # Who can reach the metrics port, in the same format. An empty list allows everyone.
  metrics: []

## TLS and authentication

# Set either `secret` or `issuer` to enable TLS for clients, between servers, and for the AdminServer.
tls:
  # Enables TLS with your own Secret, which has the keys `tls.key`, `tls.crt` and `ca.crt`.
  secret: ""
  # A cert-manager issuer, such as { name: our-ca, kind: ClusterIssuer }.
  issuer: {}
  # Whether clients must present a certificate from the same CA.
  clientAuth: need
  # Keeps port 2181 open in addition to 2281 while clients migrate to TLS.
  plainPort: false

logins:
  # A Secret that maps user names to passwords for SASL DIGEST-MD5.
  secret: ""
  # If `logins.secret` is set, rejects clients that have neither a password nor a certificate.
  required: true
  # A Secret with the superuser's password in the key `password`. If empty, the chart generates one.
  superSecret: ""

## Metrics and console

metrics:
  # Serves Prometheus metrics on port 7000.
  enabled: true
  serviceMonitor:
    # Creates a ServiceMonitor. Requires the Prometheus Operator and `metrics.enabled`.
    enabled: false
    # The labels by which your Prometheus selects the ServiceMonitor.
    labels: {}

console:
  # Serves the web console on port 8080. Reach it with `kubectl port-forward`.
  enabled: false

## Backups

backup:
  # An existing PersistentVolumeClaim, which outlives the release. Setting it enables backups.
  claim: ""
  # The cron schedule of the backup job.
  schedule: "17 * * * *"
  # The number of backups to keep.
  keep: 48

## Scheduling and disruptions

disruptionBudget:
  # Blocks evictions that would break the quorum. With one or two servers, it blocks every eviction.
  enabled: true
# Accepts `enabled` as an alias, and either `minAvailable` or `maxUnavailable` as a number of pods.
podDisruptionBudget: {}

spread:
  # Spreads the servers across nodes.
  nodes: preferred
  # Spreads the servers across zones.
  zones: preferred
# Affinity rules for the servers. `podAntiAffinity` replaces `spread.nodes`. Jobs use only `nodeAffinity`.
affinity: {}
# Replaces `spread.zones`. A constraint without a `labelSelector` selects the servers.
topologySpreadConstraints: []
# The node selector of the server and job pods.
nodeSelector: {}
# The tolerations of the server and job pods.
tolerations: []
# The priority class of the server and job pods.
priorityClassName: ""
# The scheduler of the server and job pods.
schedulerName: ""
# The runtime class of the server and job pods.
runtimeClassName: ""

## Permissions

serviceAccount:
  # Creates a ServiceAccount for the pods.
  create: true
  # The name of the ServiceAccount. If empty, it is named after the StatefulSet. Required if `serviceAccount.create` is
  # false, unless `rbac.create` is false too.
  name: ""
  # Annotations for the ServiceAccount.
  annotations: {}
  # Mounts the token in the servers' pods. Scaling down requires the token and the Role.
  automount: true
rbac:
  # Creates the Role and its binding. If false, bind a Role like `templates/role.yaml` yourself before you lower
  # `replicas`. The chart cannot check that you did.
  create: true

# The security context of the pods. On OpenShift, which assigns the IDs itself, set `runAsUser`, `runAsGroup` and
# `fsGroup` to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
# Merged over the containers' defaults: no privilege escalation, no capabilities, and a read-only root file system.
securityContext: {}

## Pod customization

# The DNS configuration of the server and job pods.
dnsConfig: {}
# Additional `/etc/hosts` entries for the server and job pods.
hostAliases: []
# Additional environment variables for the servers. Put JVM flags in `SERVER_JVMFLAGS`. The chart rejects the variables
# that it sets itself.
extraEnv: []
# Additional `envFrom` sources for the servers.
extraEnvFrom: []
# Additional volumes for the servers' pods.
extraVolumes: []
# Additional volume mounts for the server container.
extraVolumeMounts: []
# Init containers for the servers' pods.
extraInitContainers: []
# Sidecar containers for the servers' pods.
extraContainers: []
