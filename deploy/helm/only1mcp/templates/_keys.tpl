{{/* The line of a section `keys:` for the service in .Values.keys or .Values.backup. Empty for a key file. */}}
{{- define "only1mcp.keyService" -}}
{{- if gt (len (compact (list .awsKms .vault .pkcs11))) 1 }}
{{- fail "set only one of awsKms, vault and pkcs11" }}
{{- else if .awsKms -}}
aws_kms: {{ toJson .awsKms }}
{{- else if .pkcs11 -}}
pkcs11: {{ toJson .pkcs11 }}
{{- else if .vault }}
{{- $vault := deepCopy .vault }}
{{- with dig "auth" "kubernetes" nil $vault }}
{{- $_ := set . "token_file" (.token_file | default "/etc/only1mcp/kubernetes/token") }}
{{- end -}}
vault: {{ toJson $vault }}
{{- end }}
{{- end }}

{{- define "only1mcp.hasKeyVolume" -}}
{{- if or (not (include "only1mcp.keyService" .Values.keys)) (.Values.keys.previous).file }}true{{ end }}
{{- end }}
