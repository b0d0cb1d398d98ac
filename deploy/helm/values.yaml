# The number of members. Use an odd number: three tolerate one failure, and five tolerate two.
# Before you lower it, remove the members with the highest ordinals (docs/operations/deploy.md).
members: 3

# The number of shards. Each pod then runs one process per shard, and `resources` are shared by all of them.
# Raising it restarts the pods and then splits shards. To reduce the number, run `kvorum shard merge` and keep this value,
# because the remaining shards keep their ports. 0 runs one node per pod (docs/operations/shards.md).
shards: 0

image:
  repository: kvorum
  tag: ""
  # A digest such as sha256:… takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
# The Secrets for a private registry, as names or as { name: … }.
imagePullSecrets: []

# The client password and the cluster secret. If empty, they are generated at the first installation and then kept.
# Quote them: YAML reads 0123 and 1e3 as other numbers. A change restarts the members one at a time.
password: ""
clusterSecret: ""
# The old cluster secret during a rotation. `helm upgrade` fills it in when clusterSecret changes; `helm template` cannot.
clusterSecretPrevious: ""
# The name of an existing Secret with the keys `password`, `cluster-secret` and optionally `cluster-secret-previous`, instead of
# the three above. Use it with Argo CD and other tools that render the chart without access to the cluster.
# With serviceMonitor it also needs the key `user`, with the value "default".
existingSecret: ""

# kvorum settings (docs/reference/configuration.md), such as { maxmemory: 2gb, history-age: 600 }.
# They override the values that the chart sets, and `env` overrides both.
# If a cache shares the cluster with other uses, set maxmemory-databases: "0 0 allkeys-lru" and etcd-database: 15
# (docs/operations/production.md).
# maxmemory defaults to a share of resources.limits.memory (docs/reference/limits.md).
# engine-version-max lets you undo an upgrade (docs/operations/upgrade.md). Set it to 0 to end that hold.
settings: {}

# Whether the members and the client service serve the REST API on port 8079 (docs/guides/rest.md).
rest: false

tls:
  # The name of a Secret with the keys `tls.crt`, `tls.key` and `ca.crt`, as cert-manager creates it. Empty disables TLS.
  # The certificate must name the service, RELEASE.NAMESPACE.svc, and the members, *.RELEASE-members.NAMESPACE.svc.
  secret: ""
  # The settings tls-plain, tls-auth-clients and tls-cluster (docs/operations/tls.md). Empty selects the default.
  plain: ""
  authClients: "no"
  cluster: "yes"

# Additional Kubernetes container fields. For example, envFrom: [{ secretRef: { name: aws } }] supplies S3 credentials for backups.
env: []
envFrom: []
volumes: []
volumeMounts: []
initContainers: []
sidecars: []

# Labels for all objects, and labels and annotations for the pods.
commonLabels: {}
podLabels: {}
podAnnotations: {}

serviceAccount:
  # Whether the chart creates the pods' service account. Its name then defaults to that of the release.
  create: false
  name: ""
  # For S3 backups on EKS: { eks.amazonaws.com/role-arn: "arn:aws:iam::…" } (docs/operations/backup.md).
  # A change restarts the members one at a time.
  annotations: {}
# An alias of serviceAccount.name.
serviceAccountName: ""

# These defaults satisfy the Pod Security level "restricted".
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

# Allows time to transfer leadership and to complete accepted commands.
terminationGracePeriodSeconds: 30
# Fields that override those of the probes, such as { timeoutSeconds: 60 }.
livenessProbe: {}
readinessProbe: {}

# The client service.
service:
  type: ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []

storage:
  size: 10Gi
  className: ""

resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

# Whether running members on different machines is required or only preferred.
antiAffinity: required
# Kubernetes scheduling fields. A podAntiAffinity in `affinity` replaces the one that antiAffinity selects.
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
# Whether voluntary disruptions are limited to one member at a time.
podDisruptionBudget: true
# Whether an upgrade is refused if it would stop a member while another is down.
checkUpdates: true

# A ServiceMonitor for the Prometheus Operator.
serviceMonitor: false
# Its labels, by which a Prometheus selects it.
serviceMonitorLabels: {}
# With TLS, additional fields for its tlsConfig: `cert` and `keySecret` if authClients is "yes".
serviceMonitorTls: {}
