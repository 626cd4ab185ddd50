{{/* Shared settings of the node, backup and maintenance pods. */}}

{{- define "only1mcp.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "only1mcp.confined" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{- define "only1mcp.container" -}}
{{- with .Values.image -}}
image: "{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}"
imagePullPolicy: {{ .pullPolicy }}
{{- end }}
{{ include "only1mcp.confined" . }}
{{- end }}

{{/* A key file must be private to its reader, but root owns a Secret's files. Arguments: the root and the volume name. */}}
{{- define "only1mcp.copyKeys" -}}
{{- $name := last . -}}
- name: copy-{{ $name }}-keys
  image: {{ quote (first .).Values.copyImage }}
  command: [install, -m, '600', /etc/only1mcp/{{ $name }}/keys, /run/only1mcp/{{ $name }}.keys]
  {{- include "only1mcp.confined" . | nindent 2 }}
  resources: { limits: { cpu: 100m, memory: 32Mi } }
  volumeMounts:
    - { name: {{ $name }}, mountPath: /etc/only1mcp/{{ $name }}, readOnly: true }
    - { name: run, mountPath: /run/only1mcp }
{{- end }}

{{/* The next three take a service account's values. A pod uses that identity, never its machine's role. */}}
{{- define "only1mcp.env" -}}
- { name: AWS_EC2_METADATA_DISABLED, value: 'true' }
{{- with .awsRoleArn }}
- { name: AWS_ROLE_ARN, value: {{ quote . }} }
- { name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /etc/only1mcp/aws/token }
{{- end }}
{{- end }}

{{- define "only1mcp.mounts" -}}
- { name: config, mountPath: /etc/only1mcp/config, readOnly: true }
- { name: run, mountPath: /run/only1mcp }
- { name: tmp, mountPath: /tmp }
{{- if .awsRoleArn }}
- { name: aws, mountPath: /etc/only1mcp/aws, readOnly: true }
{{- end }}
{{- end }}

{{- define "only1mcp.volumes" -}}
- { name: run, emptyDir: { medium: Memory, sizeLimit: 16Mi } }
- { name: tmp, emptyDir: {} }
{{- if .awsRoleArn }}
- name: aws
  projected:
    sources:
      - serviceAccountToken: { path: token, audience: sts.amazonaws.com, expirationSeconds: 3600 }
{{- end }}
{{- end }}
