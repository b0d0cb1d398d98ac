{{- define "kvorum.labels" -}}
app.kubernetes.io/name: kvorum
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "kvorum.secret" -}}
{{ .Values.existingSecret | default .Release.Name }}
{{- end }}

{{/* The member list in the format of --cluster. */}}
{{- define "kvorum.cluster" -}}
{{- range $i := until (int .Values.members) }}
{{- if $i }},{{ end }}{{ $.Release.Name }}-{{ $i }}={{ $.Release.Name }}-{{ $i }}.{{ $.Release.Name }}-members.{{ $.Release.Namespace }}.svc:16379
{{- end }}
{{- end }}

{{/* A setting's value as a quoted string, because YAML reads a bare yes or no as true or false. */}}
{{- define "kvorum.word" -}}
{{ kindIs "bool" . | ternary (eq (toString .) "true" | ternary "yes" "no") (toString .) | quote }}
{{- end }}
