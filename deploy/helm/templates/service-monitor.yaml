{{- if .Values.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  # Names the job "kvorum" for any release, as alerts.yaml expects.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "kvorum.labels" . | nindent 6 }}
  endpoints:
    - port: http
      basicAuth:
        username: { name: {{ include "kvorum.secret" . }}, key: user }
        password: { name: {{ include "kvorum.secret" . }}, key: password }
{{- end }}
