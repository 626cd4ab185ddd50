{{/* Spreads nodes, so that losing a machine or zone loses as few voters as possible. */}}

{{- define "only1mcp.zones" -}}
nodeAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    nodeSelectorTerms:
      - matchExpressions:
          - { key: topology.kubernetes.io/zone, operator: In, values: {{ toJson . }} }
{{- end }}

{{- define "only1mcp.placement" -}}
affinity:
  {{- with .Values.zones }}
  {{- include "only1mcp.zones" . | nindent 2 }}
  {{- end }}
  podAntiAffinity:
    {{- if eq .Values.antiAffinity "required" }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {{- include "only1mcp.nodes" . | nindent 12 }}
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{- include "only1mcp.nodes" . | nindent 14 }}
    {{- end }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- include "only1mcp.nodes" . | nindent 8 }}
  {{- if and .Values.zones (int .Values.voters) }}
  # Voters are spread separately: evenly spread pods may still have their majority in one zone.
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    minDomains: {{ len .Values.zones }}
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchExpressions:
        - key: statefulset.kubernetes.io/pod-name
          operator: In
          values:
            {{- range until (int (min .Values.voters .Values.replicas)) }}
            - {{ $.Release.Name }}-{{ . }}
            {{- end }}
  {{- end }}
{{- end }}
