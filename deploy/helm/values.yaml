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

# Settings of kvorum (docs/configuration.md), as in { maxmemory: 2gb, history-age: 600 }.
settings: {}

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
