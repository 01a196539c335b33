image:
  # The image that you have built and pushed (docs/deploy/Dockerfile).
  repository: zabra
  # Empty: the version of a released chart, and "latest" in a checkout.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Three servers survive the loss of one, five the loss of two. It may change at any time.
replicas: 3

# Kubernetes does not let these change after the installation.
storage:
  size: 10Gi
  # Empty: the default class of the cluster.
  class: ""
  # The transaction log has a volume of its own. Every write waits for this disk.
  logSize: 10Gi
  # Empty: as above.
  logClass: ""

resources:
  requests: { cpu: 500m, memory: 512Mi }
  # Near the limit, the server refuses growth.
  limits: { memory: 1Gi }

# Keys of zoo.cfg, such as { tickTime: 1000, 4lw.commands.whitelist: "srvr,mntr" }.
config: {}

# One of `secret` and `issuer` turns TLS on: for clients, between the servers, and for the AdminServer.
tls:
  # A Secret with tls.key, tls.crt and ca.crt.
  secret: ""
  # An issuer of cert-manager, such as { name: our-authority, kind: ClusterIssuer }.
  issuer: {}
  # Whether clients show a certificate of the same authority: need, want or none.
  clientAuth: need
  # Keeps port 2181 open beside 2281, while clients move to TLS.
  plainPort: false

logins:
  # A Secret whose keys are users, and whose values are their passwords (SASL DIGEST-MD5).
  secret: ""
  # With such a Secret: turns away clients that have neither a password nor a certificate.
  required: true
  # A Secret with the key "password" for the user super, who may do everything. Empty: the chart makes one.
  superSecret: ""

metrics:
  # For Prometheus, on port 7000.
  enabled: true
  # Needs the Prometheus Operator. The labels are those by which your Prometheus selects.
  serviceMonitor: { enabled: false, labels: {} }

# The web page, by kubectl port-forward.
console:
  enabled: false

# A drain takes one server at a time.
disruptionBudget:
  enabled: true

# How servers are kept apart: preferred, required or none.
spread:
  nodes: preferred
  zones: preferred

# The ports between servers are for the servers alone, and the AdminServer for them and their backups.
networkPolicy:
  enabled: true
  # Who may reach the ports for clients, and that of the metrics, as `from` of a NetworkPolicy. Empty: everybody.
  clients: []
  metrics: []

backup:
  # A PersistentVolumeClaim of yours, which outlives the release. It turns backups on.
  claim: ""
  schedule: "17 * * * *"
  keep: 48

clusterDomain: cluster.local
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
# OpenShift chooses the numbers itself: set the three to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
