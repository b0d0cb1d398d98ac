{{/* The variables of the chart, then those of `settings` and `env`. A name can occur more than once. */}}
{{- define "kvorum.variables" -}}
- { name: KVORUM_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
- { name: KVORUM_CLUSTER, value: "{{ include "kvorum.cluster" . }}" }
- { name: KVORUM_ANNOUNCE, value: "$(KVORUM_ID).{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc:6379" }
- { name: KVORUM_REQUIREPASS, valueFrom: { secretKeyRef: { name: {{ include "kvorum.secret" . }}, key: password } } }
# For commands that `kubectl exec` runs in the pod.
- { name: KVORUM_PASSWORD, valueFrom: { secretKeyRef: { name: {{ include "kvorum.secret" . }}, key: password } } }
- { name: KVORUM_CLUSTER_SECRET, valueFrom: { secretKeyRef: { name: {{ include "kvorum.secret" . }}, key: cluster-secret } } }
- { name: KVORUM_CLUSTER_SECRET_PREVIOUS, valueFrom: { secretKeyRef: { name: {{ include "kvorum.secret" . }}, key: cluster-secret-previous, optional: true } } }
# After a scale-up, a new pod can get the volume of a removed member. It then erases it and joins again.
- { name: KVORUM_REJOIN_MARKER, value: /run/kvorum/member }
{{- if int .Values.shards }}
- { name: KVORUM_SHARDS, value: "{{ int .Values.shards }}" }
- { name: KVORUM_READY_FILE, value: /run/kvorum/ready }
{{- end }}
{{- if .Values.rest }}
- { name: KVORUM_REST_LISTEN, value: "[::]:8079" }
{{- end }}
{{- if .Values.tls.secret }}
- { name: KVORUM_TLS_CERT_FILE, value: /tls/tls.crt }
- { name: KVORUM_TLS_KEY_FILE, value: /tls/tls.key }
- { name: KVORUM_TLS_CA_CERT_FILE, value: /tls/ca.crt }
- { name: KVORUM_TLS_PLAIN, value: {{ include "kvorum.setting" .Values.tls.plain | quote }} }
- { name: KVORUM_TLS_AUTH_CLIENTS, value: {{ include "kvorum.setting" .Values.tls.authClients | quote }} }
- { name: KVORUM_TLS_CLUSTER, value: {{ include "kvorum.setting" .Values.tls.cluster | quote }} }
{{- end }}
{{- range $name, $value := .Values.settings }}
{{- /* An empty variable would disable a port, which null must not do. */}}
{{- if not (and (kindIs "invalid" $value) (regexMatch "^etcd.listen$" $name)) }}
- { name: KVORUM_{{ $name | upper | replace "-" "_" }}, value: {{ include "kvorum.setting" $value | quote }} }
{{- end }}
{{- end }}
{{- range .Values.env }}
{{- $variable := deepCopy . }}
{{- if hasKey . "value" }}{{ $_ := set $variable "value" (include "kvorum.text" .value) }}{{ end }}
- {{ toJson $variable }}
{{- end }}
{{- end }}

{{/*
The container's variables with each name once, because server-side apply rejects duplicates. The last definition wins.
An earlier one is kept under another name if a $(NAME) refers to it.

Earlier charts installed duplicates, and the client-side patch that removes one of them deletes both until the next
upgrade. A setting that overrides another is therefore repeated as its default variable.
*/}}
{{- define "kvorum.env" -}}
{{- $all := include "kvorum.variables" . | fromYamlArray }}
{{- $counts := dict }}
{{- range $all }}{{ $_ := set $counts (toString .name) (get $counts (toString .name) | add1) }}{{ end }}
{{- $aliases := dict }}
{{- $env := list }}
{{- range $i, $variable := $all }}
{{- $name := toString $variable.name }}
{{- range $old, $new := $aliases }}
{{- with $variable.value }}{{ $_ := set $variable "value" (replace (printf "$(%s)" $old) (printf "$(%s)" $new) .) }}{{ end }}
{{- end }}
{{- $_ := unset $aliases $name }}
{{- $isOverridden := false }}
{{- $isReferenced := false }}
{{- range slice $all (add1 $i) }}
{{- if and (not $isOverridden) (contains (printf "$(%s)" $name) (.value | default "")) }}{{ $isReferenced = true }}{{ end }}
{{- if eq (toString .name) $name }}{{ $isOverridden = true }}{{ end }}
{{- end }}
{{- $hasValue := or $variable.value $variable.valueFrom }}
{{- if and $isOverridden $isReferenced }}
{{- $_ := set $aliases $name (printf "OVERRIDDEN_%d_%s" $i $name) }}
{{- $env = append $env (set $variable "name" (get $aliases $name)) }}
{{- /* The probes need the HTTP port, so an empty variable must not disable it. */}}
{{- else if and (not $isOverridden) (or $hasValue (ne $name "KVORUM_HTTP_LISTEN")) }}
{{- $env = append $env $variable }}
{{- $default := regexReplaceAll "^KVORUM_" $name "${0}DEFAULT_" }}
{{- $isSetting := not (regexMatch "^KVORUM_(DEFAULT_.*|PASSWORD|READY_FILE|REJOIN_MARKER)$" $name) }}
{{- if and $hasValue $isSetting (gt (get $counts $name) 1) (not (hasKey $counts $default)) }}
{{- $env = append $env (set (deepCopy $variable) "name" $default) }}
{{- end }}
{{- end }}
{{- end }}
{{- toYaml $env }}
{{- end }}
