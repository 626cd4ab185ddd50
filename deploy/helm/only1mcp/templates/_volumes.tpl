{{/* The files of a node and of a backup. No mount has a subPath, which would not follow changes. 288 is mode 0440. */}}

{{- define "only1mcp.node.init" -}}
{{- if not (include "only1mcp.keyService" .Values.keys) }}
- name: make-keys
  {{- include "only1mcp.container" . | nindent 2 }}
  args: [keys, init, --file, /var/lib/only1mcp-keys/node.keys, --if-missing]
  resources: {{- toYaml .Values.resources | nindent 4 }}
  volumeMounts:
    - { name: keys, mountPath: /var/lib/only1mcp-keys }
{{- end }}
{{- if .Values.keys.tenantsSecret }}
{{ include "only1mcp.copyKeys" (list . "tenants") }}
{{- end }}
{{- if and .Values.backup.enabled .Values.backup.intervalMinutes (not (include "only1mcp.keyService" .Values.backup)) }}
{{ include "only1mcp.copyKeys" (list . "backup") }}
{{- end }}
{{- end }}

{{- define "only1mcp.node.claims" -}}
{{- range $name, $storage := dict "data" .Values.storage "keys" .Values.keys.storage }}
{{- if or (eq $name "data") (include "only1mcp.hasKeyVolume" $) }}
- metadata: { name: {{ $name }} }
  spec:
    accessModes: [ReadWriteOnce]
    {{- with $storage.className }}
    storageClassName: {{ quote . }}
    {{- end }}
    resources: { requests: { storage: {{ $storage.size }} } }
{{- end }}
{{- end }}
{{- end }}

{{- define "only1mcp.node.mounts" -}}
{{ include "only1mcp.mounts" .Values.serviceAccount }}
- { name: data, mountPath: /var/lib/only1mcp }
{{- if include "only1mcp.hasKeyVolume" . }}
- { name: keys, mountPath: /var/lib/only1mcp-keys }
{{- end }}
- { name: tls, mountPath: /etc/only1mcp/tls, readOnly: true }
- { name: domains, mountPath: /etc/only1mcp/domains, readOnly: true }
- { name: kubernetes, mountPath: /etc/only1mcp/kubernetes, readOnly: true }
{{- if or .Values.apply.files .Values.apply.configMap }}
- { name: records, mountPath: /etc/only1mcp/records, readOnly: true }
- { name: apply, mountPath: /etc/only1mcp/apply, readOnly: true }
{{- end }}
{{- if and .Values.backup.enabled .Values.backup.intervalMinutes }}
{{- include "only1mcp.backup.claimMounts" . }}
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "only1mcp.node.volumes" -}}
- { name: config, configMap: { name: {{ .Release.Name }}-config } }
{{ include "only1mcp.volumes" .Values.serviceAccount }}
- name: tls
  projected:
    defaultMode: 288
    sources:
      {{- if eq .Values.tls.source "certManager" }}
      {{- range until (int .Values.replicas) }}
      - secret:
          name: {{ $.Release.Name }}-{{ . }}-tls
          items:
            - { key: tls.crt, path: {{ $.Release.Name }}-{{ . }}.pem }
            - { key: tls.key, path: {{ $.Release.Name }}-{{ . }}-key.pem }
            {{- if eq . 0 }}
            - { key: ca.crt, path: ca.pem }
            {{- end }}
      {{- end }}
      {{- else }}
      - secret: { name: {{ include "only1mcp.tlsSecret" . }} }
      {{- end }}
# Optional: a tenant certificate that is not issued yet must not block startup.
- name: domains
  projected:
    defaultMode: 288
    sources:
      - secret: { name: {{ .Release.Name }}-domains, optional: true }
      {{- range .Values.domains }}
      - secret:
          name: {{ .secretName | default (printf "%s-domain-%s" $.Release.Name .name) }}
          optional: true
          items:
            - { key: tls.crt, path: {{ .name }}.pem }
            - { key: tls.key, path: {{ .name }}-key.pem }
      {{- end }}
- name: kubernetes
  projected:
    defaultMode: 288
    sources:
      - serviceAccountToken: { path: token, expirationSeconds: 3600 }
      - configMap: { name: kube-root-ca.crt }
      - downwardAPI: { items: [{ path: namespace, fieldRef: { fieldPath: metadata.namespace } }] }
{{- if or .Values.apply.files .Values.apply.configMap }}
# Optional: the key can be created only once the cluster is running.
- { name: apply, secret: { secretName: {{ .Release.Name }}-apply, optional: true, defaultMode: 288 } }
- name: records
  configMap: { name: {{ .Values.apply.configMap | default (print .Release.Name "-records") }}, optional: true }
{{- end }}
{{- with .Values.keys.tenantsSecret }}
- { name: tenants, secret: { secretName: {{ . }}, defaultMode: 288 } }
{{- end }}
{{- if and .Values.backup.enabled .Values.backup.intervalMinutes }}
{{ include "only1mcp.backup.volumes" . }}
{{- end }}
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "only1mcp.backup.mounts" -}}
- { name: backup, mountPath: /etc/only1mcp/backup, readOnly: true }
{{- if not .Values.backup.intervalMinutes }}
{{- include "only1mcp.backup.claimMounts" . }}
{{- end }}
{{- end }}

{{- define "only1mcp.backup.claimMounts" -}}
{{- if .Values.backup.claim }}
- { name: backups, mountPath: /backups }
{{- end }}
{{- if .Values.backup.keyTableClaim }}
- { name: key-table, mountPath: /key-table }
{{- end }}
{{- end }}

{{- define "only1mcp.backup.volumes" -}}
- { name: backup, secret: { secretName: {{ .Release.Name }}-backup, defaultMode: 288
  {{- if and .Values.backup.intervalMinutes (include "only1mcp.keyService" .Values.backup) }}, optional: true{{ end }} } }
{{- with .Values.backup.claim }}
- { name: backups, persistentVolumeClaim: { claimName: {{ . }} } }
{{- end }}
{{- with .Values.backup.keyTableClaim }}
- { name: key-table, persistentVolumeClaim: { claimName: {{ . }} } }
{{- end }}
{{- end }}
