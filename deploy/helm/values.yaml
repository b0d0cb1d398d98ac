# Members of the cluster. An odd number: three bear the loss of one, five that of two.
members: 3

image:
  repository: kvorum
  tag: ""
  pullPolicy: IfNotPresent

# Passwords of clients and members. Empty: they are made at the first installation, and kept.
password: ""
clusterSecret: ""
# The name of a Secret of your own with the keys `password` and `cluster-secret`, instead of the two above.
# With serviceMonitor it also needs the key `user`, with the value "default".
existingSecret: ""

# Settings of kvorum (docs/reference/configuration.md), as in { maxmemory: 2gb, history-age: 600 }.
settings: {}

tls:
  # The name of a Secret with the keys `tls.crt`, `tls.key` and `ca.crt`, as cert-manager makes it. Empty: no TLS.
  # The certificate must name the service, RELEASE.NAMESPACE.svc, and the members, *.RELEASE-members.NAMESPACE.svc.
  secret: ""
  # The settings tls-plain, tls-auth-clients and tls-cluster (docs/operations/tls.md).
  plain: local
  authClients: "no"
  cluster: "yes"

# More for the container, in the words of Kubernetes: envFrom: [{ secretRef: { name: aws } }] gives backups their keys for S3.
env: []
envFrom: []
volumes: []
volumeMounts: []

storage:
  size: 10Gi
  className: ""

resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

# Whether two members may never run on one machine, or only should not.
antiAffinity: required

# A ServiceMonitor for the operator of Prometheus.
serviceMonitor: false
# With TLS, more for its tlsConfig: `cert` and `keySecret` where authClients is "yes".
serviceMonitorTls: {}
