# The nodes' identity in Kubernetes and AWS.
apiVersion: v1
kind: ServiceAccount
{{ include "only1mcp.metadata" (list . "") }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- if include "only1mcp.forms" . }}
---
# The node that forms the cluster writes `key` and `ca.pem` here. It has no data, so that upgrades leave those alone.
apiVersion: v1
kind: Secret
{{ include "only1mcp.metadata" (list . "-administrator") }}
  annotations:
    helm.sh/resource-policy: keep
type: Opaque
{{- if .Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "only1mcp.metadata" (list . "") }}
rules:
  - { apiGroups: [''], resources: [secrets], resourceNames: [{{ .Release.Name }}-administrator], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "only1mcp.metadata" (list . "") }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote .Release.Name }} }
subjects:
  - { kind: ServiceAccount, name: {{ quote .Release.Name }}, namespace: {{ quote .Release.Namespace }} }
{{- end }}
{{- end }}
