{{- if .Values.networkPolicy.enabled }}
{{- $policy := .Values.networkPolicy }}
{{- $nodes := dict "podSelector" (dict "matchLabels" (include "only1mcp.nodes" . | fromYaml)) }}
{{- $release := dict "podSelector" (dict "matchLabels" (include "only1mcp.release" . | fromYaml)) }}
{{- /* Other releases' nodes at unknown addresses: only mutual TLS protects the peer port. */}}
{{- $anywhere := and (gt (len .Values.peers) (int .Values.replicas)) (not $policy.peers) -}}
# Allowed ingress and egress of the release's pods. Other traffic is dropped.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "only1mcp.metadata" (list . "") }}
spec:
  {{- toYaml $release | nindent 2 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: 7400 }]
      {{- with $policy.httpFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports: [{ port: 7401 }]
      {{- if not $anywhere }}
      from: {{- prepend $policy.peers $nodes | toYaml | nindent 8 }}
      {{- end }}
    - ports: [{ port: 7402 }]
      from: {{- concat (list $release) $policy.peers $policy.adminFrom | toYaml | nindent 8 }}
  egress:
    - ports: [{ port: 53, protocol: UDP }, { port: 53, protocol: TCP }]
    - ports: [{ port: 7401 }, { port: 7402 }]
      {{- if not $anywhere }}
      to: {{- prepend $policy.peers $nodes | toYaml | nindent 8 }}
      {{- end }}
    {{- if $policy.eksPodIdentity }}
    - ports: [{ port: 80 }]
      to: [{ ipBlock: { cidr: 169.254.170.23/32 } }, { ipBlock: { cidr: 'fd00:ec2::23/128' } }]
    {{- end }}
    {{- with $policy.egress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
