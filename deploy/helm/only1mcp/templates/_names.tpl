{{/* Names and labels that several objects must agree on. */}}

{{- define "only1mcp.release" -}}
app.kubernetes.io/name: only1mcp
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "only1mcp.nodes" -}}
{{ include "only1mcp.release" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* Arguments: the root and a name suffix. The output ends inside the labels. */}}
{{- define "only1mcp.metadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ print $root.Release.Name (last .) | quote }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels:
    {{- include "only1mcp.release" $root | nindent 4 }}
{{- end }}

{{- define "only1mcp.peerDomain" -}}
{{ .Values.peerDomain | default (printf "%s-peers.%s.svc.%s" .Release.Name .Release.Namespace .Values.clusterDomain) }}
{{- end }}

{{- define "only1mcp.peers" -}}
{{- range .Values.peers }}
- {{ quote . }}
{{- else }}
{{- range until (int .Values.replicas) }}
- {{ $.Release.Name }}-{{ . }}.{{ include "only1mcp.peerDomain" $ }}:7401
{{- end }}
{{- end }}
{{- end }}

{{/* Non-empty if this release has the first peer, which bootstraps the cluster. */}}
{{- define "only1mcp.forms" -}}
{{- $first := include "only1mcp.peers" . | fromYamlArray | first }}
{{- range until (int .Values.replicas) }}
{{- if eq $first (printf "%s-%d.%s:7401" $.Release.Name . (include "only1mcp.peerDomain" $)) }}{{ . }}{{ end }}
{{- end }}
{{- end }}

{{/* The names in every node's certificate. */}}
{{- define "only1mcp.hosts" -}}
{{- range list "" "-admin" }}
- {{ $.Release.Name }}{{ . }}.{{ $.Release.Namespace }}.svc
- {{ $.Release.Name }}{{ . }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
{{- end }}
{{- range .Values.tls.hosts }}
- {{ quote . }}
{{- end }}
{{- end }}

{{- define "only1mcp.tlsSecret" -}}
{{ .Values.tls.secretName | default (print .Release.Name (ternary "-tls" "-join" (eq .Values.tls.source "secret"))) }}
{{- end }}

{{/* The Secret and key that hold the CA certificate for clients. */}}
{{- define "only1mcp.authority" -}}
{{- if eq .Values.tls.source "certManager" -}}
{ name: {{ .Release.Name }}-0-tls, key: ca.crt }
{{- else if eq .Values.tls.source "secret" -}}
{ name: {{ include "only1mcp.tlsSecret" . }}, key: ca.pem }
{{- else -}}
{ name: {{ .Release.Name }}-administrator, key: ca.pem }
{{- end }}
{{- end }}
