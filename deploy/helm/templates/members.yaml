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
          env: {{- include "kvorum.env" . | nindent 12 }}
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
