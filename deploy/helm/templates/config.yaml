{{- $name := include "qdfs.name" . -}}
# Pods read the settings from here, so that they need not restart when they change.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "qdfs.metadata" (list . "config") | nindent 2 }}
data:
  quorum: {{ (include "qdfs.quorum" . | fromJson).spec }}
  choose-erasure-code: {{ .Values.chooseErasureCode | default false | quote }}
  buckets: {{ join "," .Values.buckets | quote }}
  supernodes: {{ include "qdfs.addresses" (list . "supernode" (include "qdfs.supernodes" .) 7000) | quote }}
  datanodes: {{ include "qdfs.addresses" (list . "datanode" .Values.datanode.replicas 7101) | quote }}
  {{- with (.Values.oidc).providers }}
  {{- /* Claims are compared as strings. YAML reads an unquoted ID as a number, and rounds a long one. */}}
  {{- $providers := deepCopy . }}
  {{- range $provider, $settings := $providers }}
  {{- $fields := list (list $settings "client-id") }}
  {{- range $settings.grants }}{{ $fields = append $fields (list . "value") }}{{ end }}
  {{- range $fields }}
  {{- $value := get (first .) (last .) }}
  {{- if kindIs "float64" $value }}
  {{- if or (ge $value 9007199254740992.0) (ne $value (floor $value)) }}
  {{- fail (printf "oidc.providers.%s: put the number in %s in quotes, because YAML does not keep all its digits" $provider (last .)) }}
  {{- end }}
  {{- $_ := set (first .) (last .) (printf "%.0f" $value) }}
  {{- else if or (kindIs "int64" $value) (kindIs "bool" $value) }}
  {{- $_ := set (first .) (last .) (toString $value) }}
  {{- end }}
  {{- end }}
  {{- end }}
  oidc.toml: {{ toToml $providers | toJson }}
  {{- end }}
  {{- with (.Values.ldap).settings }}
  ldap.toml: {{ toToml . | toJson }}
  {{- end }}
  {{- $declared := deepCopy ((.Values.provision).tables | default dict) }}
  {{- $prune := (.Values.provision).prune }}
  {{- if kindIs "bool" $prune }}
  {{- $_ := set $declared "prune" $prune }}
  {{- end }}
  # It also exists without tables, so that the removal of the last one is noticed.
  provision.json: {{ toPrettyJson $declared | toJson }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
