{{- if .Values.serviceMonitor.enabled -}}
# Scrapes each node once, ready or not, through the headless service.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "only1mcp.metadata" (list . "") }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "only1mcp.nodes" . | nindent 6 }}
  endpoints:
    - port: https
      scheme: https
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      authorization:
        credentials: { name: {{ .Release.Name }}-metrics, key: key }
      tlsConfig:
        serverName: {{ .Release.Name }}.{{ .Release.Namespace }}.svc
        ca:
          secret: {{ include "only1mcp.authority" . }}
      # A pod's address changes with each start; its name stays.
      relabelings:
        - { action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
        # Alert rules and dashboards distinguish clusters by namespace and job.
        - action: replace
          targetLabel: job
          replacement: {{ print "only1mcp-" .Values.clusterName | trimSuffix "-only1mcp" | quote }}
{{- end }}
