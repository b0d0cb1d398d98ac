# The client service. Any member can serve any client.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" (list . dict) | nindent 4 }}
  {{- with (.Values.service).annotations }}
  annotations: {{- include "kvorum.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  {{- with (.Values.service).loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  selector: {{- include "kvorum.selector" . | nindent 4 }}
  ports:
    - { name: redis, port: 6379 }
    - { name: etcd, port: 2379 }
    - { name: http, port: 8379 }
    {{- if .Values.rest }}
    - { name: rest, port: 8079 }
    {{- end }}
---
# Gives each member a DNS name, even before it is ready, so that members can find each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-members
  labels: {{- include "kvorum.labels" (list . dict) | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "kvorum.selector" . | nindent 4 }}
  ports:
    - { name: redis, port: 6379 }
    - { name: peers, port: 16379 }
    {{- with include "kvorum.shardPorts" (list . "port") }}{{ trim . | nindent 4 }}{{ end }}
