{{- /* Rejects invalid combinations of values. Renders nothing. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" .Release.Name) }}
{{- fail "the release names pods and services: begin it with a letter, and use up to 40 of a-z, 0-9 and -" }}
{{- end }}
{{- range until (int .Values.replicas) }}
{{- $own := printf "%s-%d.%s:7401" $.Release.Name . (include "only1mcp.peerDomain" $) }}
{{- if not (include "only1mcp.peers" $ | fromYamlArray | has $own) }}
{{- fail (printf "peers lacks %s: add it, or correct peerDomain, replicas or the release's name" $own) }}
{{- end }}
{{- end }}
{{- with include "only1mcp.forms" . }}
{{- if ge (int .) (int $.Values.voters) }}
{{- fail "the first of the peers forms the cluster and must vote: raise voters, or put a voter first in peers" }}
{{- end }}
{{- end }}
{{- $isPart := gt (len .Values.peers) (int .Values.replicas) }}
{{- if and $isPart (eq .Values.tls.source "certManager") (not .Values.tls.issuerRef) }}
{{- fail "the releases of one cluster need one authority: name its issuer in tls.issuerRef" }}
{{- end }}
{{- if and .Values.apply.files .Values.apply.configMap }}
{{- fail "give one of apply.files and apply.configMap" }}
{{- end }}
{{- if contains "PRIVATE" .Values.keys.recoveryPublicKey }}
{{- fail "keys.recoveryPublicKey holds a private key: give the public part, and keep this one offline" }}
{{- end }}
{{- with .Values.backup }}
{{- if and .enabled (eq (empty .bucket) (empty .claim)) }}
{{- fail "backups need a place: give one of backup.bucket and backup.claim" }}
{{- end }}
{{- if and .intervalMinutes (or (eq (empty .keyTableClaim) (empty .keyTableObject)) (not $.Values.keys.recoveryPublicKey)) }}
{{- fail "backup.intervalMinutes needs keys.recoveryPublicKey, and one of backup.keyTableClaim and backup.keyTableObject" }}
{{- end }}
{{- if and .keyTableObject (not .intervalMinutes) }}
{{- fail "backup.keyTableObject needs backup.intervalMinutes" }}
{{- end }}
{{- if and .keyTableClaim (not $.Values.keys.recoveryPublicKey) }}
{{- fail "backup.keyTableClaim needs keys.recoveryPublicKey: `only1mcp keys recovery-init` makes one" }}
{{- end }}
{{- if and .keyTableClaim (eq .keyTableClaim .claim) }}
{{- fail "the key table is kept apart from backups: name another claim in backup.keyTableClaim" }}
{{- end }}
{{- end }}
{{- range list "name" "data_dir" "peer" "cluster" "join" "shutdown_ms" }}
{{- if hasKey $.Values.config . }}
{{- fail (printf "config.%s follows from the chart's other values: leave it out" .) }}
{{- end }}
{{- end }}
{{- if ge (int .Values.maintenance.ordinal) (int .Values.replicas) }}
{{- fail "maintenance.ordinal names no pod: give one below replicas" }}
{{- end }}
{{- if and .Values.maintenance.args (eq (first .Values.maintenance.args) "restore") (not .Values.backup.enabled) }}
{{- fail "a restore reads with the place and the keys of backups: give the values of backup as they were" }}
{{- end }}
