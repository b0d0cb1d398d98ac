{{- if ne (toString .Values.podDisruptionBudget) "false" }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" (list . dict) | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "kvorum.selector" . | nindent 6 }}
{{- end }}
