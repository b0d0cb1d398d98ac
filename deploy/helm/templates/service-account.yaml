{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kvorum.serviceAccount" . | quote }}
  labels: {{- include "kvorum.labels" (list . dict) | nindent 4 }}
  annotations: {{- include "kvorum.strings" (.Values.serviceAccount.annotations | default dict) | nindent 4 }}
# kvorum does not use the Kubernetes API. A web identity token is mounted separately.
automountServiceAccountToken: false
{{- else if (.Values.serviceAccount).annotations }}
{{- fail "serviceAccount.annotations requires serviceAccount.create: true" }}
{{- end }}
