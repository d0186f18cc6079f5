{{/* A StatefulSet's name has at most 52 characters. Cutting the name could give two releases the same one. */}}
{{- define "qdfs.name" -}}
{{- $name := .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-qdfs" .Release.Name) (contains "qdfs" .Release.Name)) -}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,40}[a-z0-9])?$" $name) -}}
{{- fail (printf "%q cannot name the Services and StatefulSets. Set fullnameOverride to at most 42 lower-case letters, digits and hyphens, with a letter first" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* The templates that take a list take the root context and a component. Selectors cannot change, so they have no version. */}}
{{- define "qdfs.selector" -}}
app.kubernetes.io/name: qdfs
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end -}}

{{- define "qdfs.labels" -}}
{{ include "qdfs.selector" . }}
app.kubernetes.io/version: {{ (first .).Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end -}}

{{- define "qdfs.metadata" -}}
name: {{ include "qdfs.name" (first .) }}-{{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "qdfs.labels" . | nindent 2 }}
{{- end -}}

{{/* What follows the name of a pod in its stable DNS name. */}}
{{- define "qdfs.domain" -}}
{{ include "qdfs.name" (first .) }}-{{ last . }}.{{ (first .).Release.Namespace }}.svc.{{ (first .).Values.clusterDomain }}
{{- end -}}

{{/*
A new release with five copies or more gets five SuperNodes, as `qdfs server` does. A new SuperNode needs the recovery key, so an
upgrade adds none unless it is asked to.
*/}}
{{- define "qdfs.supernodes" -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-supernode" (include "qdfs.name" .)) -}}
{{- $isChoosing := and (not (empty .Values.chooseErasureCode)) (not (or (int .Values.quorum.write) (int .Values.quorum.read))) -}}
{{- $copies := int .Values.quorum.copies | default (ternary (int .Values.datanode.replicas) 3 $isChoosing) -}}
{{- $first := ternary 5 3 (ge $copies 5) -}}
{{- int .Values.supernode.replicas | default (int (dig "spec" "replicas" 0 ($installed | default dict))) | default $first -}}
{{- end -}}

{{/*
Fails if datanode.replicas leaves out a DataNode that holds data according to setup.sh, and whose claim still exists. setup.sh
looks every 10 s, and a script may lower the value right after a drain, so the evidence must last for 30 s. Templates cannot
sleep, so bcrypt makes the pause between two looks.
*/}}
{{- define "qdfs.checkRemoval" -}}
{{- $name := include "qdfs.name" . -}}
{{- $deadline := now | dateModify "30s" -}}
{{- $removed := list -}}
{{- $needed := 0 -}}
{{- range $try := until 1000 -}}
  {{- if or (eq $try 0) (and $removed (now.Before $deadline)) -}}
    {{- if $removed }}{{ $_ := bcrypt "pause" }}{{ end -}}
    {{- $removed = list -}}
    {{- $secret := lookup "v1" "Secret" $.Release.Namespace (printf "%s-join" $name) | default dict -}}
    {{- range $id, $pod := dig "data" "holders" "" $secret | b64dec | default "{}" | fromJson -}}
      {{- if and (ge (int $pod) (int $.Values.datanode.replicas)) (not (has $id ($.Values.datanode.abandon | default list))) -}}
        {{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-datanode-%d" $name (int $pod)) -}}
          {{- $removed = append $removed $id -}}
          {{- $needed = max $needed (add1 $pod) -}}
        {{- end -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- with join "," $removed -}}
{{- $problem := printf "datanode.replicas=%d would remove DataNodes that hold data: %s" (int $.Values.datanode.replicas) . -}}
{{- $cure := printf "Set datanode.replicas=%d, or empty them first with `qdfs drain`" $needed -}}
{{- fail (printf "%s. %s. To accept unavailable files instead, add --set 'datanode.abandon={%s}'" $problem $cure .) -}}
{{- end -}}
{{- end -}}

{{/* Takes the root context, a component, how many pods it has, and their port. */}}
{{- define "qdfs.addresses" -}}
{{- $root := index . 0 -}}
{{- $component := index . 1 -}}
{{- $port := index . 3 -}}
{{- $addresses := list -}}
{{- range until (int (index . 2)) -}}
{{- $addresses = append $addresses (printf "%s-%s-%d.%s:%d" (include "qdfs.name" $root) $component . (include "qdfs.domain" (list $root $component)) $port) -}}
{{- end -}}
{{- join "," $addresses -}}
{{- end -}}

{{/*
As JSON: the quorum as qdfs takes it, or "none" if the values set none, and how many DataNodes may be away while all files can be
read and written. The quorum in force may allow fewer than the values do. setup.sh publishes its number, and until it has, the
installed budget is the limit.
*/}}
{{- define "qdfs.quorum" -}}
{{- $isSet := or (int .Values.quorum.copies) (int .Values.quorum.write) (int .Values.quorum.read) -}}
{{- $n := int .Values.quorum.copies | default 3 -}}
{{- $w := int .Values.quorum.write | default (add1 (div $n 2)) -}}
{{- $r := int .Values.quorum.read | default (add1 (div $n 2)) -}}
{{- if or (le (add $w $r) $n) (gt (max $w $r) $n) -}}
{{- fail (printf "quorum.write (%d) and quorum.read (%d) must each be at most quorum.copies (%d), and together more" $w $r $n) -}}
{{- end -}}
{{- if lt (int .Values.datanode.replicas) $n -}}
{{- fail (printf "%d copies need as many DataNodes. Raise datanode.replicas, or set a lower quorum.copies" $n) -}}
{{- end -}}
{{- $name := include "qdfs.name" . -}}
{{- $spare := sub $n (max $w $r) -}}
{{- $join := lookup "v1" "Secret" .Release.Namespace (printf "%s-join" $name) | default dict -}}
{{- with dig "data" "spare" "" $join | b64dec -}}
{{- $spare = min $spare (atoi .) -}}
{{- else -}}
{{- $installed := lookup "policy/v1" "PodDisruptionBudget" .Release.Namespace (printf "%s-datanode" $name) | default dict -}}
{{- $spare = min $spare (dig "spec" "maxUnavailable" $spare $installed) -}}
{{- end -}}
{{- dict "spec" (ternary (printf "n=%d,w=%d,r=%d" $n $w $r) "none" (gt $isSet 0)) "spare" $spare | toJson -}}
{{- end -}}

{{/* The name of the Secret with the S3 key that the user has given. Empty: there is none. */}}
{{- define "qdfs.givenSecret" -}}
{{- $s3 := .Values.s3 -}}
{{- if ne (empty $s3.accessKey) (empty $s3.secretKey) -}}
{{- fail "s3.accessKey and s3.secretKey must be set together" -}}
{{- else if and $s3.accessKey $s3.existingSecret -}}
{{- fail "set either s3.existingSecret, or s3.accessKey and s3.secretKey" -}}
{{- else if eq $s3.existingSecret (printf "%s-s3" (include "qdfs.name" .)) -}}
{{- fail (printf "the chart makes a Secret called %s. Give s3.existingSecret another name" $s3.existingSecret) -}}
{{- else if $s3.accessKey -}}
{{ include "qdfs.name" . }}-given-key
{{- else -}}
{{ $s3.existingSecret }}
{{- end -}}
{{- end -}}

{{/* The part of a pod's spec that all components have. */}}
{{- define "qdfs.pod" -}}
{{- $root := first . -}}
enableServiceLinks: false
securityContext: {{- toYaml $root.Values.podSecurityContext | nindent 2 }}
{{- with $root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick (get $root.Values (last .)) "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "qdfs.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{/*
A server cannot answer while its volume stalls, and a restart would not help. So it fails this probe only if the volume answers.
The value `env` can make a server listen on its pod's address alone. Takes the server's HTTPS port.
*/}}
{{- define "qdfs.liveness" -}}
livenessProbe:
  exec:
    command:
      - bash
      - -c
      - >-
        case $QDFS_HOST in '' | 0.0.0.0 | ::) host=localhost ;; *:*) host="[$QDFS_HOST]" ;; *) host=$QDFS_HOST ;; esac;
        curl -fsSk --noproxy '*' -m 10 https://"$host":{{ . }}/healthz ||
        { timeout -s KILL 3 stat -f /data >/dev/null 2>&1; [ $? = 137 ]; }
  periodSeconds: 10
  timeoutSeconds: 20
  failureThreshold: 12
{{- end -}}

{{/*
A server may wait for its keys or check its database before it listens, so it gets an hour for that. From then on /healthz
answers whatever it waits for or copies, so nothing that only takes long is killed. /readyz answers once it serves, also while
its peers run another store level and refuse it, because Kubernetes upgrades the next pod only when this one is ready. Takes the
seconds for which it must have served before it is ready.
*/}}
{{- define "qdfs.probes" -}}
startupProbe:
  httpGet: { scheme: HTTPS, port: https, path: /healthz }
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 1800
readinessProbe:
  httpGet: { scheme: HTTPS, port: https, path: /readyz }
  periodSeconds: 5
  timeoutSeconds: 5
  successThreshold: {{ add1 (div (add (int .) 4) 5) }}
{{- end -}}

{{/* The variables of every server. Bun would keep the former IP address of a pod for 30 s, on top of the cluster's DNS. */}}
{{- define "qdfs.env" -}}
- { name: QDFS_HOST, value: {{ quote .Values.listen }} }
- { name: QDFS_HELM_RELEASE, value: "{{ .Release.Namespace }}/{{ .Release.Name }}" }
- { name: BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS, value: "1" }
{{- end -}}

{{/* It has no labels, because Kubernetes refuses every change of it. Claims get the labels of the selector. */}}
{{- define "qdfs.claim" -}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: { name: data }
  spec:
    accessModes: [ReadWriteOnce]
    resources: { requests: { storage: {{ quote .storage }} } }
    {{- with .storageClass }}
    storageClassName: {{ quote . }}
    {{- end }}
{{- end -}}

{{/* Servers must find each other before they are ready. */}}
{{- define "qdfs.headlessService" -}}
apiVersion: v1
kind: Service
metadata: {{- include "qdfs.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "qdfs.selector" . | nindent 4 }}
{{- end -}}
