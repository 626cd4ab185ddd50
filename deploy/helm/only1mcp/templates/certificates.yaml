{{- /* cert-manager resources: a CA, a certificate for each pod, and one for each tenant's domain. */}}
{{- if eq .Values.tls.source "certManager" }}
{{- if not .Values.tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "only1mcp.metadata" (list . "-self-signed") }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "only1mcp.metadata" (list . "-authority") }}
spec:
  secretName: {{ .Release.Name }}-authority
  issuerRef: { name: {{ .Release.Name }}-self-signed }
  isCA: true
  commonName: {{ .Release.Name }} authority
  duration: 87600h
  # With the same key, certificates from before and after a renewal trust each other.
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Never }
---
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "only1mcp.metadata" (list . "-authority") }}
spec:
  ca: { secretName: {{ .Release.Name }}-authority }
{{- end }}
{{- range until (int .Values.replicas) }}
{{- $name := printf "%s-%d" $.Release.Name . }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "only1mcp.metadata" (list $ (printf "-%d" .)) }}
spec:
  secretName: {{ $name }}-tls
  issuerRef: {{ $.Values.tls.issuerRef | default (dict "name" (print $.Release.Name "-authority")) | toJson }}
  commonName: {{ $name }}
  uris: ['urn:only1mcp:node:{{ $name }}']
  dnsNames:
    - {{ $name }}.{{ include "only1mcp.peerDomain" $ }}
    - localhost
    {{- include "only1mcp.hosts" $ | trim | nindent 4 }}
  ipAddresses: [127.0.0.1]
  usages: [digital signature, server auth, client auth]
  duration: 2160h
  renewBefore: 1080h
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always }
{{- end }}
{{- end }}
{{- range .Values.domains }}
{{- if .issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "only1mcp.metadata" (list $ (print "-domain-" .name)) }}
spec:
  secretName: {{ .secretName | default (printf "%s-domain-%s" $.Release.Name .name) }}
  issuerRef: {{ toJson .issuerRef }}
  dnsNames: [{{ quote .name }}]
  usages: [digital signature, server auth]
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always }
{{- end }}
{{- end }}
