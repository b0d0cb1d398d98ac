# The number of members. Use an odd number: three tolerate one failure, and five tolerate two.
members: 3

image:
  repository: kvorum
  tag: ""
  pullPolicy: IfNotPresent

# The client password and the cluster secret. If empty, they are generated at the first installation and then kept.
password: ""
clusterSecret: ""
# The name of an existing Secret with the keys `password` and `cluster-secret`, instead of the two above.
# With serviceMonitor it also needs the key `user`, with the value "default".
existingSecret: ""

# kvorum settings (docs/reference/configuration.md), such as { maxmemory: 2gb, history-age: 600 }.
# If etcd clients and a Redis cache share the cluster, set etcd-database: 15 (docs/guides/kubernetes.md).
settings: {}

tls:
  # The name of a Secret with the keys `tls.crt`, `tls.key` and `ca.crt`, as cert-manager creates it. Empty disables TLS.
  # The certificate must name the service, RELEASE.NAMESPACE.svc, and the members, *.RELEASE-members.NAMESPACE.svc.
  secret: ""
  # The settings tls-plain, tls-auth-clients and tls-cluster (docs/operations/tls.md).
  plain: local
  authClients: "no"
  cluster: "yes"

# Additional Kubernetes container fields. For example, envFrom: [{ secretRef: { name: aws } }] supplies S3 credentials for backups.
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

# Whether running members on different machines is required or only preferred.
antiAffinity: required

# A ServiceMonitor for the Prometheus Operator.
serviceMonitor: false
# With TLS, additional fields for its tlsConfig: `cert` and `keySecret` if authClients is "yes".
serviceMonitorTls: {}
