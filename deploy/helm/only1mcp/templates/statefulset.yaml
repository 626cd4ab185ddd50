# The nodes. They start together, because none is ready until all have found each other.
apiVersion: apps/v1
kind: StatefulSet
{{ include "only1mcp.metadata" (list . "") }}
spec:
  serviceName: {{ .Release.Name }}-peers
  replicas: {{ if .Values.maintenance.args }}0{{ else }}{{ .Values.replicas }}{{ end }}
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: { partition: {{ .Values.partition }} }
  selector:
    matchLabels: {{- include "only1mcp.nodes" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "only1mcp.nodes" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ include "only1mcp.files" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ quote .Release.Name }}
      terminationGracePeriodSeconds: {{ add .Values.preStopSeconds .Values.shutdownSeconds 15 }}
      {{- include "only1mcp.pod" . | nindent 6 }}
      {{- include "only1mcp.placement" . | nindent 6 }}
      {{- with include "only1mcp.node.init" . | trim }}
      initContainers: {{- nindent 8 . }}
      {{- end }}
      containers:
        - name: only1mcp
          {{- include "only1mcp.container" . | nindent 10 }}
          args: [serve]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ONLY1MCP_CONFIG, value: /etc/only1mcp/config/$(POD_NAME).yaml }
            - name: ONLY1MCP_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            {{- if not .Values.region }}
            - name: ONLY1MCP_REGION
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/region']" } }
            {{- end }}
            {{- include "only1mcp.env" .Values.serviceAccount | nindent 12 }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - { name: https, containerPort: 7400 }
            - { name: peer, containerPort: 7401 }
            - { name: admin, containerPort: 7402 }
          # A node is live without a quorum, its keys or a cluster: a restart would not help.
          startupProbe:
            httpGet: { path: /health/live, port: https, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /health/live, port: https, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # Three failures outlast an election, during which calls wait and are then served.
          readinessProbe:
            httpGet: { path: /health/ready, port: https, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          lifecycle:
            preStop: { sleep: { seconds: {{ .Values.preStopSeconds }} } }
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts: {{- include "only1mcp.node.mounts" . | nindent 12 }}
      volumes: {{- include "only1mcp.node.volumes" . | nindent 8 }}
  volumeClaimTemplates: {{- include "only1mcp.node.claims" . | trim | nindent 4 }}
---
# Machines are drained one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "only1mcp.metadata" (list . "") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "only1mcp.nodes" . | nindent 6 }}
