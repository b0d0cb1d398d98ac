{{- if .Values.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" (list . .Values.serviceMonitorLabels) | nindent 4 }}
spec:
  # Names the job "kvorum" for any release, as alerts.yaml expects.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "kvorum.selector" . | nindent 6 }}
  endpoints:
    {{- range $shard := until (max 1 (int .Values.shards) | int) }}
    - port: http{{ if $shard }}-{{ $shard }}{{ end }}
      {{- if $shard }}
      # After a rebalance, a pod may have no member of this shard. Another job name keeps that from raising an alert.
      relabelings: [{ targetLabel: job, replacement: kvorum-shards }]
      {{- end }}
      {{- if $.Values.tls.secret }}
      scheme: https
      tlsConfig:
        serverName: {{ $.Release.Name }}.{{ $.Release.Namespace }}.svc
        ca: { secret: { name: {{ include "kvorum.text" $.Values.tls.secret | quote }}, key: ca.crt } }
        {{- with $.Values.serviceMonitorTls }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
      basicAuth:
        username: { name: {{ include "kvorum.secret" $ }}, key: user }
        password: { name: {{ include "kvorum.secret" $ }}, key: password }
    {{- end }}
{{- end }}
