{{- /* Scheduled backups, under a separate service account so that nodes cannot modify them. */}}
{{- define "only1mcp.backup.container" -}}
{{ include "only1mcp.container" . }}
env:
  - { name: ONLY1MCP_ENDPOINT, value: 'https://{{ .Release.Name }}-admin.{{ .Release.Namespace }}.svc:7402' }
  - { name: ONLY1MCP_CA, value: /etc/only1mcp/authority/ca.pem }
  {{- include "only1mcp.env" .Values.backup.serviceAccount | nindent 2 }}
  {{- with .Values.backup.env }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with .Values.backup.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
resources: {{- toYaml .Values.backup.resources | nindent 2 }}
volumeMounts:
  - { name: authority, mountPath: /etc/only1mcp/authority, readOnly: true }
  {{- include "only1mcp.mounts" .Values.backup.serviceAccount | nindent 2 }}
  {{- include "only1mcp.backup.mounts" . | nindent 2 }}
  {{- if or .Values.backup.vault .Values.backup.pkcs11 }}
  - { name: kubernetes, mountPath: /etc/only1mcp/kubernetes, readOnly: true }
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
  {{- end }}
{{- end }}
{{- if and .Values.backup.enabled (not .Values.backup.intervalMinutes) }}
{{- $authority := include "only1mcp.authority" . | fromYaml -}}
apiVersion: v1
kind: ServiceAccount
{{ include "only1mcp.metadata" (list . "-backup") }}
  {{- with .Values.backup.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
---
apiVersion: batch/v1
kind: CronJob
{{ include "only1mcp.metadata" (list . "-backup") }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  suspend: {{ not (empty .Values.maintenance.args) }}
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: {{ .Values.backup.deadlineSeconds }}
      template:
        metadata:
          labels:
            {{- include "only1mcp.release" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          restartPolicy: Never
          serviceAccountName: {{ .Release.Name }}-backup
          {{- include "only1mcp.pod" . | nindent 10 }}
          {{- if not (include "only1mcp.keyService" .Values.backup) }}
          initContainers: {{- include "only1mcp.copyKeys" (list . "backup") | nindent 12 }}
          {{- end }}
          containers:
            - name: backup
              args:
                - ctl
                - backup
                - create
                - --key-file=/etc/only1mcp/backup/key
                - --keys=/etc/only1mcp/config/backup-keys.yaml
                - {{ print "--to=" (.Values.backup.bucket | default "/backups/only1mcp") | quote }}
                {{- if gt (len .Values.peers) (int .Values.replicas) }}
                - --here  # and not from a follower in another region
                {{- end }}
              {{- include "only1mcp.backup.container" . | nindent 14 }}
            {{- if .Values.backup.keyTableClaim }}
            - name: key-table
              args:
                - ctl
                - backup
                - keys
                - --key-file=/etc/only1mcp/backup/key
                - --recovery=/etc/only1mcp/config/recovery-public.pem
                - --to=/key-table/newest
              {{- include "only1mcp.backup.container" . | nindent 14 }}
            {{- end }}
          volumes:
            - { name: config, configMap: { name: {{ .Release.Name }}-config } }
            - name: authority
              secret: { secretName: {{ $authority.name }}, items: [{ key: {{ $authority.key }}, path: ca.pem }] }
            {{- include "only1mcp.volumes" .Values.backup.serviceAccount | nindent 12 }}
            {{- include "only1mcp.backup.volumes" . | nindent 12 }}
            {{- if or .Values.backup.vault .Values.backup.pkcs11 }}
            - { name: kubernetes, projected: { defaultMode: 288, sources: [{ serviceAccountToken: { path: token } }] } }
            {{- range .Values.extraVolumes }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
{{- end }}
