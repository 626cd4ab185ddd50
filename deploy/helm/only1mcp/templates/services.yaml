# A DNS name for each pod, even before it is ready: nodes become ready by finding each other.
apiVersion: v1
kind: Service
{{ include "only1mcp.metadata" (list . "-peers") }}
    app.kubernetes.io/component: node
  {{- with .Values.peerService.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "only1mcp.nodes" . | nindent 4 }}
  ports:
    - { name: https, port: 7400, targetPort: https }
    - { name: peer, port: 7401, targetPort: peer }
    - { name: admin, port: 7402, targetPort: admin }
---
# For MCP clients. Any node serves any MCP session.
apiVersion: v1
kind: Service
{{ include "only1mcp.metadata" (list . "") }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  # Keeps the caller's address, which roles and the audit trail use.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{- include "only1mcp.nodes" . | nindent 4 }}
  ports:
    - { name: https, port: {{ .Values.service.port }}, targetPort: https }
---
# For operators and backups. Separate, so that the client load balancer does not expose it.
apiVersion: v1
kind: Service
{{ include "only1mcp.metadata" (list . "-admin") }}
spec:
  selector: {{- include "only1mcp.nodes" . | nindent 4 }}
  ports:
    - { name: admin, port: 7402, targetPort: admin }
