apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" (list . dict) | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-members
  replicas: {{ int .Values.members }}
  # Members of a new cluster wait for each other.
  podManagementPolicy: Parallel
  {{- if ne (toString .Values.checkUpdates) "false" }}{{ include "kvorum.checkRollingUpdate" . }}{{ end }}
  selector:
    matchLabels: {{- include "kvorum.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kvorum.labels" (list . .Values.podLabels) | nindent 8 }}
      {{- $annotations := deepCopy (.Values.podAnnotations | default dict) }}
      {{- if not .Values.existingSecret }}
      {{- $_ := set $annotations "checksum/secrets" (include "kvorum.secretsChecksum" .) }}
      {{- end }}
      {{- /* The role of a service account is injected only when a pod is created. */}}
      {{- with (.Values.serviceAccount).annotations }}
      {{- $_ := set $annotations "checksum/service-account" (toJson . | sha256sum) }}
      {{- end }}
      annotations: {{- include "kvorum.strings" $annotations | nindent 8 }}
    spec:
      {{- /* An upgrade with --reuse-values lacks the values that its release did not have, so these have defaults here too. */}}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 30 | int }}
      securityContext: {{- .Values.podSecurityContext | default (dict "runAsNonRoot" true "runAsUser" 1000 "runAsGroup" 1000 "fsGroup" 1000 "seccompProfile" (dict "type" "RuntimeDefault")) | toYaml | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ if kindIs "map" . }}{{ include "kvorum.text" .name | quote }}{{ else }}{{ include "kvorum.text" . | quote }}{{ end }}
        {{- end }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- include "kvorum.strings" . | nindent 8 }}
      {{- end }}
      {{- with include "kvorum.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- range $field := list "priorityClassName" "tolerations" "topologySpreadConstraints" "initContainers" }}
      {{- with get $.Values $field }}
      {{- dict $field . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (.Values.affinity).podAntiAffinity }}
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "kvorum.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "kvorum.selector" . | nindent 20 }}
          {{- end }}
        {{- end }}
      containers:
        - name: kvorum
          image: {{ include "kvorum.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{- .Values.securityContext | default (dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL"))) | toYaml | nindent 12 }}
          env:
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
            - { name: KVORUM_REST_LISTEN, value: "0.0.0.0:8079" }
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
            - { name: KVORUM_{{ $name | upper | replace "-" "_" }}, value: {{ include "kvorum.setting" $value | quote }} }
            {{- end }}
            {{- range .Values.env }}
            {{- $variable := deepCopy . }}
            {{- if hasKey . "value" }}{{ $_ := set $variable "value" (include "kvorum.text" .value) }}{{ end }}
            - {{ toJson $variable }}
            {{- end }}
          envFrom: {{- toYaml .Values.envFrom | nindent 12 }}
          ports:
            - { name: redis, containerPort: 6379 }
            - { name: peers, containerPort: 16379 }
            - { name: etcd, containerPort: 2379 }
            - { name: http, containerPort: 8379 }
            {{- if .Values.rest }}
            - { name: rest, containerPort: 8079 }
            {{- end }}
            {{- with include "kvorum.shardPorts" (list . "containerPort") }}{{ trim . | nindent 12 }}{{ end }}
          # Both probe endpoints are served without TLS, regardless of the TLS settings.
          # A node answers no probe while it executes a long command, so both wait for their responses.
          {{- $liveness := dict "httpGet" (dict "path" "/healthz" "port" "http") "periodSeconds" 10 "timeoutSeconds" 30 "failureThreshold" 6 }}
          {{- $readiness := dict "httpGet" (dict "path" "/readyz" "port" "http") "periodSeconds" 2 "timeoutSeconds" 10 }}
          {{- if int .Values.shards }}
          {{- /* A rolling restart must wait for the members of all shards, or one of them could lose its majority. */}}
          {{- $_ := unset $readiness "httpGet" }}
          {{- $_ = set $readiness "exec" (dict "command" (list "sh" "-c" "test -e /run/kvorum/ready && wget -Y off -qO /dev/null http://127.0.0.1:8379/readyz")) }}
          {{- end }}
          livenessProbe: {{- mergeOverwrite $liveness (.Values.livenessProbe | default dict) | toYaml | nindent 12 }}
          readinessProbe: {{- mergeOverwrite $readiness (.Values.readinessProbe | default dict) | toYaml | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: kvorum-pod, mountPath: /run/kvorum }
            {{- /* `kvorum import` needs temporary files. A path cannot be mounted twice. */}}
            {{- $hasTmp := false }}
            {{- range .Values.volumeMounts }}{{ if eq (clean .mountPath) "/tmp" }}{{ $hasTmp = true }}{{ end }}{{ end }}
            {{- if not $hasTmp }}
            - { name: kvorum-tmp, mountPath: /tmp }
            {{- end }}
            {{- if .Values.tls.secret }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.sidecars }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - { name: kvorum-pod, emptyDir: {} }
        - { name: kvorum-tmp, emptyDir: {} }
        {{- with .Values.tls.secret }}
        - { name: tls, secret: { secretName: {{ include "kvorum.text" . | quote }}, defaultMode: 0440 } }
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ include "kvorum.text" . | quote }}
        {{- end }}
        resources: { requests: { storage: {{ include "kvorum.text" .Values.storage.size | quote }} } }
