{{- if and (include "only1mcp.forms" .) .Values.rbac.protectKey }}
{{- $secret := print .Release.Name "-administrator" }}
{{- $name := print $secret "." .Release.Namespace -}}
# Keeps the administrator key from nodes that form a second cluster, and from a replacement by the chart's empty Secret.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "only1mcp.release" . | nindent 4 }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .Release.Namespace }} }
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [UPDATE], resources: [secrets], resourceNames: [{{ $secret }}] }
  matchConditions:
    - { name: has-key, expression: "has(oldObject.data) && has(oldObject.data.key) && size(oldObject.data.key) > 0" }
  validations:
    - expression: has(object.data)
      message: this would erase the administrator key; upgrade without replacing objects
    - expression: request.userInfo.username != 'system:serviceaccount:{{ .Release.Namespace }}:{{ .Release.Name }}' || object.data == oldObject.data
      message: the Secret has the key of an earlier cluster; restore that cluster, or remove `key`
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "only1mcp.release" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
