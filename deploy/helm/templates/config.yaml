{{- $name := include "qdfs.name" . -}}
# The SuperNode's pod reads the settings from here, so that it need not restart when they change.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "qdfs.metadata" (list . "config") | nindent 2 }}
data:
  quorum: {{ (include "qdfs.quorum" . | fromJson).spec }}
  buckets: {{ join "," .Values.buckets | quote }}
  {{- $addresses := list }}
  {{- range until (int .Values.datanode.replicas) }}
  {{- $addresses = append $addresses (printf "%s-datanode-%d.%s:7101" $name . (include "qdfs.domain" (list $ "datanode"))) }}
  {{- end }}
  datanodes: {{ join "," $addresses | quote }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
