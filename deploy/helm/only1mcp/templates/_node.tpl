{{/* node.yaml of one pod. Takes the root and the pod's ordinal. */}}
{{- define "only1mcp.node" -}}
{{- $ordinal := last . }}
{{- with $root := first . }}
{{- $name := printf "%s-%d" .Release.Name $ordinal }}
{{- $derived := eq .Values.tls.source "joinSecret" }}
name: {{ $name }}
data_dir: /var/lib/only1mcp/data  # the volume's root is not the node's own, and has lost+found
control_socket: /run/only1mcp/control.sock
shutdown_ms: {{ mul .Values.shutdownSeconds 1000 }}
{{- with .Values.region }}
region: {{ quote . }}
{{- end }}
{{- if eq (len .Values.zones) 1 }}
zone: {{ first .Values.zones | quote }}
{{- end }}
{{- range $port, $number := dict "http" 7400 "peer" 7401 "admin" 7402 }}
{{ $port }}:
  listen: '{{ $root.Values.listenAddress }}:{{ $number }}'
  advertise: {{ $name }}.{{ include "only1mcp.peerDomain" $root }}:{{ $number }}
  {{- if eq $port "http" }}
  domains_dir: /etc/only1mcp/domains
  {{- end }}
  {{- with get ($root.Values.trustedProxies | default dict) $port }}
  {{- if or .proxyProtocol .xForwardedFor }}
  trusted_proxies:
    proxy_protocol: {{ .proxyProtocol | default list | toJson }}
    x_forwarded_for: {{ .xForwardedFor | default list | toJson }}
  {{- end }}
  {{- end }}
  {{- if not $derived }}
  tls:
    cert: /etc/only1mcp/tls/{{ $name }}.pem
    key: /etc/only1mcp/tls/{{ $name }}-key.pem
    {{- if eq $port "peer" }}
    ca: /etc/only1mcp/tls/ca.pem
    {{- end }}
  {{- end }}
{{- end }}
{{- if or .Values.console.port .Values.console.url }}
console:
  port: {{ .Values.console.port | default "admin" }}
  {{- with .Values.console.url }}
  url: {{ quote . }}
  {{- end }}
{{- end }}
cluster:
  peers: {{- include "only1mcp.peers" . | nindent 4 }}
  voter: {{ lt $ordinal (int .Values.voters) }}
  administrator_key_secret: {{ .Release.Name }}-administrator
  service_account_dir: /etc/only1mcp/kubernetes
  {{- with .Values.readmit }}
  readmit: {{ toJson . }}
  {{- end }}
  {{- if $derived }}
  secret_file: /etc/only1mcp/tls/secret
  certificate_dir: /run/only1mcp/pki
  hosts: {{- include "only1mcp.hosts" . | nindent 4 }}
  {{- end }}
form:
  cluster_name: {{ quote .Values.clusterName }}
  {{- if eq .Values.timing "regions" }}
  heartbeat_ms: 300
  election_ms_min: 1500
  election_ms_max: 3000
  {{- end }}
keys:
  {{- if .Values.keys.previous }}
  previous: /etc/only1mcp/config/previous-keys.yaml
  {{- end }}
  {{- if include "only1mcp.keyService" .Values.keys }}
  {{ include "only1mcp.keyService" .Values.keys }}
  cluster: {{ quote .Values.clusterName }}
  {{- else }}
  file: /var/lib/only1mcp-keys/node.keys
  {{- end }}
  {{- if .Values.keys.recoveryPublicKey }}
  recovery: /etc/only1mcp/config/recovery-public.pem
  {{- end }}
  {{- if .Values.keys.tenantsSecret }}
  tenants: /run/only1mcp/tenants.keys
  {{- end }}
{{- if and .Values.backup.enabled .Values.backup.intervalMinutes }}
backup:
  to: {{ .Values.backup.bucket | default "/backups/only1mcp" | quote }}
  keys_file: /etc/only1mcp/config/backup-keys.yaml
  interval_minutes: {{ .Values.backup.intervalMinutes }}
  key_table:
    to: {{ .Values.backup.keyTableObject | default "/key-table/newest" | quote }}
    recovery: /etc/only1mcp/config/recovery-public.pem
{{- end }}
{{- if or .Values.apply.files .Values.apply.configMap }}
apply:
  folder: /etc/only1mcp/records
  key_file: /etc/only1mcp/apply/key
  {{- pick .Values.apply "tenant" "prune" "variables" | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* The files that nodes read once, when they start. */}}
{{- define "only1mcp.files" -}}
{{- range until (int .Values.replicas) }}
{{- $node := include "only1mcp.node" (list $ .) | fromYaml }}
{{- with $node.Error }}{{ fail . }}{{ end }}
{{ $.Release.Name }}-{{ . }}.yaml: |
  {{- mergeOverwrite $node (deepCopy $.Values.config) | toYaml | nindent 2 }}
{{- end }}
{{- with .Values.keys.recoveryPublicKey }}
recovery-public.pem: {{ quote . }}
{{- end }}
{{- end }}
