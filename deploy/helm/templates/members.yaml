apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-members
  replicas: {{ .Values.members }}
  # Members of a new cluster wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kvorum.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kvorum.labels" . | nindent 8 }}
    spec:
      # Allows time to transfer leadership and to complete accepted commands.
      terminationGracePeriodSeconds: 30
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "kvorum.labels" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "kvorum.labels" . | nindent 20 }}
          {{- end }}
      containers:
        - name: kvorum
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          env:
            - { name: KVORUM_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: KVORUM_CLUSTER, value: "{{ include "kvorum.cluster" . }}" }
            - { name: KVORUM_ANNOUNCE, value: "$(KVORUM_ID).{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc:6379" }
            - { name: KVORUM_REQUIREPASS, valueFrom: { secretKeyRef: { name: {{ include "kvorum.secret" . }}, key: password } } }
            - { name: KVORUM_CLUSTER_SECRET, valueFrom: { secretKeyRef: { name: {{ include "kvorum.secret" . }}, key: cluster-secret } } }
            {{- if .Values.tls.secret }}
            - { name: KVORUM_TLS_CERT_FILE, value: /tls/tls.crt }
            - { name: KVORUM_TLS_KEY_FILE, value: /tls/tls.key }
            - { name: KVORUM_TLS_CA_CERT_FILE, value: /tls/ca.crt }
            - { name: KVORUM_TLS_PLAIN, value: {{ include "kvorum.word" .Values.tls.plain }} }
            - { name: KVORUM_TLS_AUTH_CLIENTS, value: {{ include "kvorum.word" .Values.tls.authClients }} }
            - { name: KVORUM_TLS_CLUSTER, value: {{ include "kvorum.word" .Values.tls.cluster }} }
            {{- end }}
            {{- range $name, $value := .Values.settings }}
            - { name: KVORUM_{{ $name | upper | replace "-" "_" }}, value: {{ $value | toString | quote }} }
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          envFrom: {{- toYaml .Values.envFrom | nindent 12 }}
          ports:
            - { name: redis, containerPort: 6379 }
            - { name: peers, containerPort: 16379 }
            - { name: etcd, containerPort: 2379 }
            - { name: http, containerPort: 8379 }
          # Both probe endpoints are served without TLS, regardless of the TLS settings.
          # A node answers no probe while it executes a long command, so both wait for their responses.
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 30
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 10
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            {{- if .Values.tls.secret }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or .Values.tls.secret .Values.volumes }}
      volumes:
        {{- with .Values.tls.secret }}
        - { name: tls, secret: { secretName: {{ . }}, defaultMode: 0440 } }
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.storage.size }} } }
