{{- if .Values.maintenance.args }}
{{- $pod := printf "%s-%d" .Release.Name (int .Values.maintenance.ordinal) }}
{{- $restores := eq (first .Values.maintenance.args) "restore" }}
{{- $imports := and .Values.backup.enabled (has "import-segments" .Values.maintenance.args) }}
{{- $readsBackups := or $restores $imports }}
{{- $init := include "only1mcp.node.init" . }}
{{- $env := .Values.env }}
{{- $envFrom := .Values.envFrom }}
{{- if $readsBackups }}
{{- /* A variable may appear only once. */}}
{{- $env = concat $env .Values.backup.env | uniq }}
{{- $envFrom = concat $envFrom .Values.backup.envFrom }}
{{- if not (or (include "only1mcp.keyService" .Values.backup) .Values.backup.intervalMinutes) }}
{{- $init = print $init "\n" (include "only1mcp.copyKeys" (list . "backup")) }}
{{- end }}
{{- end -}}
# Runs a command that needs a stopped node (restore, cluster recover, doctor) with that node's files.
apiVersion: batch/v1
kind: Job
{{ include "only1mcp.metadata" (list . (printf "-maintenance-%d" .Release.Revision)) }}
spec:
  # While the node is still stopping, its data directory is locked, and the command fails without a change.
  backoffLimit: 4
  template:
    metadata:
      labels:
        {{- include "only1mcp.release" . | nindent 8 }}
        app.kubernetes.io/component: maintenance
    spec:
      restartPolicy: Never
      serviceAccountName: {{ quote .Release.Name }}
      {{- include "only1mcp.pod" . | nindent 6 }}
      {{- with .Values.zones }}
      affinity: {{- include "only1mcp.zones" . | nindent 8 }}
      {{- end }}
      {{- with trim $init }}
      initContainers: {{- nindent 8 . }}
      {{- end }}
      containers:
        - name: only1mcp
          {{- include "only1mcp.container" . | nindent 10 }}
          args: {{ append .Values.maintenance.args (printf "--config=/etc/only1mcp/config/%s.yaml" $pod) | toJson }}
          env:
            {{- include "only1mcp.env" .Values.serviceAccount | nindent 12 }}
            {{- if $readsBackups }}
            - { name: ONLY1MCP_BACKUP_KEYS, value: /etc/only1mcp/config/backup-keys.yaml }
            {{- end }}
            {{- with $env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            {{- include "only1mcp.node.mounts" . | nindent 12 }}
            {{- if $readsBackups }}
            {{- include "only1mcp.backup.mounts" . | nindent 12 }}
            {{- end }}
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: data-{{ $pod }} } }
        {{- if include "only1mcp.hasKeyVolume" . }}
        - { name: keys, persistentVolumeClaim: { claimName: keys-{{ $pod }} } }
        {{- end }}
        {{- include "only1mcp.node.volumes" . | nindent 8 }}
        {{- if and $readsBackups (not .Values.backup.intervalMinutes) }}
        {{- include "only1mcp.backup.volumes" . | nindent 8 }}
        {{- end }}
{{- if $restores }}
{{- range include "only1mcp.node.claims" . | fromYamlArray }}
---
# A restore needs empty volumes, and no pod runs that would claim them. The pod of that name takes them over.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .metadata.name }}-{{ $pod }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "only1mcp.nodes" $ | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec: {{- toYaml .spec | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
