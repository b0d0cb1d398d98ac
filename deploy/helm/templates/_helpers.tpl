{{/* The labels by which selectors find the members. */}}
{{- define "kvorum.selector" -}}
app.kubernetes.io/name: kvorum
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* An object's labels. Takes a list of the root context and a map of additional labels. */}}
{{- define "kvorum.labels" -}}
{{- $root := first . }}
{{- $selector := include "kvorum.selector" $root | fromYaml }}
{{- include "kvorum.strings" (merge $selector (last . | default dict) ($root.Values.commonLabels | default dict)) }}
{{- end }}

{{- define "kvorum.secret" -}}
{{ include "kvorum.text" .Values.existingSecret | default .Release.Name | quote }}
{{- end }}

{{- define "kvorum.image" -}}
{{ .Values.image.repository }}
{{- with .Values.image.digest }}@{{ . }}{{ else }}:{{ include "kvorum.text" .Values.image.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{/* The member list in the format of --cluster. */}}
{{- define "kvorum.cluster" -}}
{{- range $i := until (int .Values.members) }}
{{- if $i }},{{ end }}{{ $.Release.Name }}-{{ $i }}={{ $.Release.Name }}-{{ $i }}.{{ $.Release.Name }}-members.{{ $.Release.Namespace }}.svc:16379
{{- end }}
{{- end }}

{{/* A value as text. Helm reads numbers as floats, which it would print as 1.5e+09; JSON has all digits. */}}
{{- define "kvorum.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else if not (kindIs "invalid" .) }}{{ toJson . }}{{ end }}
{{- end }}

{{/* A map whose values must be strings, such as labels. */}}
{{- define "kvorum.strings" -}}
{{- $strings := dict }}
{{- range $name, $value := . }}{{ $_ := set $strings $name (include "kvorum.text" $value) }}{{ end }}
{{- toYaml $strings }}
{{- end }}

{{/* A setting's value as text. YAML reads a bare yes or no as a boolean, and a list is joined with commas. */}}
{{- define "kvorum.setting" -}}
{{- if kindIs "bool" . }}{{ ternary "yes" "no" . }}
{{- else if kindIs "slice" . }}{{ range $i, $item := . }}{{ if $i }},{{ end }}{{ include "kvorum.text" $item }}{{ end }}
{{- else if kindIs "map" . }}{{ range $key, $item := . }}{{ $key }} {{ include "kvorum.text" $item }} {{ end }}
{{- else }}{{ include "kvorum.text" . }}
{{- end }}
{{- end }}

{{/* A secret in the values, as text. Takes a list of the root context and its name. Fails if YAML has visibly changed it. */}}
{{- define "kvorum.givenSecret" -}}
{{- $value := get (first .).Values (last .) }}
{{- $text := include "kvorum.text" $value }}
{{- if not (or (kindIs "string" $value) (kindIs "int64" $value) (regexMatch "^-?[0-9]{0,15}$" $text)) }}
{{- fail (printf "%s was not read as text: put it in quotes, or use --set-string" (last .)) }}
{{- end }}
{{- $text }}
{{- end }}

{{/* The decoded value of a key in the installed Secret. Takes a list of the root context and the key. */}}
{{- define "kvorum.installedSecret" -}}
{{- $release := (first .).Release }}
{{- dig "data" (last .) "" (lookup "v1" "Secret" $release.Namespace $release.Name) | b64dec }}
{{- end }}

{{/*
The cluster secret that members accept in addition to the current one. An upgrade that changes clusterSecret puts the old
secret here. The first upgrade after all members have restarted drops it.
*/}}
{{- define "kvorum.previousSecret" -}}
{{- $given := include "kvorum.givenSecret" (list . "clusterSecretPrevious") }}
{{- $new := include "kvorum.givenSecret" (list . "clusterSecret") }}
{{- $installed := include "kvorum.installedSecret" (list . "cluster-secret") }}
{{- $members := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $isRestarting := lt (dig "status" "updatedReplicas" 0 $members | int) (dig "status" "replicas" 0 $members | int) }}
{{- if $given }}{{ $given }}
{{- else if and $new (ne $new $installed) }}{{ $installed }}
{{- else if $isRestarting }}{{ include "kvorum.installedSecret" (list . "cluster-secret-previous") }}
{{- end }}
{{- end }}

{{/* Changes when a secret does, so that the members restart. Generated secrets never change and are left out. */}}
{{- define "kvorum.secretsChecksum" -}}
{{- $password := include "kvorum.givenSecret" (list . "password") }}
{{- $secret := include "kvorum.givenSecret" (list . "clusterSecret") }}
{{- list .Release.Namespace .Release.Name $password $secret (include "kvorum.previousSecret" .) | toJson | sha256sum }}
{{- end }}

{{/* The ports that shards add, as list items. Takes a list of the root context and the name of the port field. */}}
{{- define "kvorum.shardPorts" -}}
{{- $field := last . }}
{{- range $shard := until (int (first .).Values.shards) }}
- { name: cluster-{{ $shard }}, {{ $field }}: {{ add 11934 $shard }} }
{{- end }}
{{- range $shard := untilStep 1 (int (first .).Values.shards) 1 }}
- { name: redis-{{ $shard }}, {{ $field }}: {{ add 6379 $shard }} }
- { name: peers-{{ $shard }}, {{ $field }}: {{ add 16379 $shard }} }
- { name: http-{{ $shard }}, {{ $field }}: {{ add 8379 $shard }} }
{{- end }}
{{- end }}

{{- /* The name of the pods' service account, or nothing for the default of the namespace. */}}
{{- define "kvorum.serviceAccount" -}}
{{- $account := .Values.serviceAccount | default dict }}
{{- $account.name | default .Values.serviceAccountName | default (ternary "" .Release.Name (empty $account.create)) }}
{{- end }}

{{/*
Fails if a rolling update would stop a ready pod while another is down. With the policy Parallel, Kubernetes replaces
pods from the highest ordinal, and ignores the state of the lower ones. A cluster without a majority has nothing to lose.
*/}}
{{- define "kvorum.checkRollingUpdate" -}}
{{- $members := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $count := dig "spec" "replicas" 0 $members | int }}
{{- $ready := dig "status" "readyReplicas" 0 $members | int }}
{{- if and (lt $ready $count) (gt (mul 2 $ready) $count) }}
{{- $down := "" }}
{{- range $i := until (min $count .Values.members | int) }}
{{- $name := printf "%s-%d" $.Release.Name $i }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace $name) }}
{{- if eq .type "Ready" }}{{ $isReady = eq .status "True" }}{{ end }}
{{- end }}
{{- if not $isReady }}{{ $down = $name }}
{{- else if $down }}
{{- fail (printf "%s is not ready, and a rolling update would stop a second member: wait for it, or add --set checkUpdates=false and accept that the cluster may become unavailable" $down) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
