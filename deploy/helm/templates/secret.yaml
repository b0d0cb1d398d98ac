{{- if not (include "kvorum.text" .Values.existingSecret) }}
{{- $data := dict }}
{{- $isGenerated := false }}
{{- $isOffline := not (lookup "v1" "Service" .Release.Namespace "") }}
{{- range $key, $name := dict "password" "password" "cluster-secret" "clusterSecret" }}
{{- $value := include "kvorum.givenSecret" (list $ $name) | default (include "kvorum.installedSecret" (list $ $key)) }}
{{- if and (not $value) $.Release.IsUpgrade (not $isOffline) }}
{{- fail (printf "cannot read the Secret %s, and a new %s would lock out running members or clients: set %s or existingSecret" $.Release.Name $key $name) }}
{{- end }}
{{- $isGenerated = or $isGenerated (not $value) }}
{{- $_ := set $data $key ($value | default (randAlphaNum 32) | b64enc) }}
{{- end }}
{{- with include "kvorum.previousSecret" . }}{{ $_ := set $data "cluster-secret-previous" (b64enc .) }}{{ end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" (list . dict) | nindent 4 }}
  annotations:
    # Like the volumes, the Secret is kept after an uninstall, and the next installation uses it again.
    helm.sh/resource-policy: keep
{{- if and $isGenerated $isOffline }}
# Rendered without access to the cluster, so each rendering generates other secrets. They must not replace these.
immutable: true
{{- end }}
data:
  # The user that the password authenticates.
  user: {{ "default" | b64enc }}
  {{- toYaml $data | nindent 2 }}
{{- end }}
