# One configuration per pod, selected by pod name.
apiVersion: v1
kind: ConfigMap
{{ include "only1mcp.metadata" (list . "-config") }}
data:
  {{- include "only1mcp.files" . | trim | nindent 2 }}
  {{- with .Values.keys.previous }}
  previous-keys.yaml: |
    keys: {{ toJson . }}
  {{- end }}
  {{- if .Values.backup.enabled }}
  backup-keys.yaml: |
    {{- with include "only1mcp.keyService" .Values.backup }}
    keys: { {{ . }} }
    {{- else }}
    keys: { file: /run/only1mcp/backup.keys }
    {{- end }}
  {{- end }}
{{- with .Values.apply.files }}
---
# Records that the leader follows. A change restarts no pod.
apiVersion: v1
kind: ConfigMap
{{ include "only1mcp.metadata" (list $ "-records") }}
data:
  {{- range $name, $content := . }}
  {{ quote $name }}: {{ kindIs "string" $content | ternary $content (toPrettyJson $content) | toJson }}
  {{- end }}
{{- end }}
