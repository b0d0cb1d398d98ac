{{- if not .Values.existingSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace .Release.Name).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
data:
  # The user that the password authenticates.
  user: {{ "default" | b64enc }}
  password: {{ .Values.password | default (get $old "password" | b64dec) | default (randAlphaNum 32) | b64enc }}
  cluster-secret: {{ .Values.clusterSecret | default (get $old "cluster-secret" | b64dec) | default (randAlphaNum 32) | b64enc }}
{{- end }}
