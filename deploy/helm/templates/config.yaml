{{- $name := include "qdfs.name" . -}}
# Pods read the settings from here, so that they need not restart when they change.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "qdfs.metadata" (list . "config") | nindent 2 }}
data:
  quorum: {{ (include "qdfs.quorum" . | fromJson).spec }}
  buckets: {{ join "," .Values.buckets | quote }}
  supernodes: {{ include "qdfs.addresses" (list . "supernode" (include "qdfs.supernodes" .) 7000) | quote }}
  datanodes: {{ include "qdfs.addresses" (list . "datanode" .Values.datanode.replicas 7101) | quote }}
  {{- with (.Values.oidc).providers }}
  oidc.toml: {{ toToml . | toJson }}
  {{- end }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
