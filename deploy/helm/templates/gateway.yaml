{{- $name := include "qdfs.name" . -}}
{{- $own := list . "gateway" -}}
{{- $tls := .Values.gateway.tlsSecret -}}
{{- $oidc := default dict .Values.oidc -}}
{{- $ldap := default dict .Values.ldap -}}
{{- if and $ldap.settings $ldap.variables }}{{ fail "set either ldap.settings or ldap.variables, not both" }}{{ end -}}
{{- if or (get (default dict $ldap.settings) "bind-password") (get (default dict $ldap.variables) "MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD") }}
{{- fail "put the directory's password into the entry \"password\" of the Secret ldap.existingSecret, because values are not secret" }}
{{- end -}}
{{- $notifications := default dict .Values.notifications -}}
{{- $args := ternary (list) (list "--oidc" "/config/oidc.toml") (empty $oidc.providers) -}}
{{- $secretFiles := dict -}}
{{- range $target, $one := $notifications.targets -}}
{{- if regexMatch "^[^/]*//[^/@]*:[^/@]*@" $one.url }}{{ fail (printf "put the password of the target %s into notifications.existingSecret, because values are not secret" $target) }}{{ end -}}
{{- if and $one.secretKey (not $notifications.existingSecret) }}{{ fail (printf "the secretKey of the target %s needs notifications.existingSecret" $target) }}{{ end -}}
{{- $isWebhook := regexMatch "(?i)^https?:" $one.url -}}
{{- /* Kubernetes would replace $(NAME) in an argument, and reads $$ as $. */ -}}
{{- $args = concat $args (list (ternary "--webhook" "--queue" $isWebhook) (printf "%s=%s" $target (replace "$" "$$" $one.url))) -}}
{{- $variable := printf "%s%s_FILE" (ternary "QDFS_WEBHOOK_TOKEN_" "QDFS_QUEUE_SECRET_" $isWebhook) (upper $target | replace "-" "_") -}}
{{- with $one.secretKey }}{{ $_ := set $secretFiles $variable (printf "/notifications/%s" .) }}{{ end -}}
{{- end -}}
{{- $scheme := ternary "HTTP" "HTTPS" (empty $tls) -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "qdfs.labels" $own | nindent 4 }}
  {{- with .Values.gateway.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.gateway.service.type }}
  selector: {{- include "qdfs.selector" $own | nindent 4 }}
  ports:
    - { name: s3, port: {{ int .Values.gateway.service.port }}, targetPort: s3 }
---
# Prometheus finds each gateway by this name. One that is not ready still reports why.
{{ include "qdfs.headlessService" $own }}
  ports:
    - { name: s3, port: 9000 }
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "qdfs.metadata" $own | nindent 2 }}
spec:
  replicas: {{ int .Values.gateway.replicas }}
  selector:
    matchLabels: {{- include "qdfs.selector" $own | nindent 6 }}
  template:
    metadata:
      labels: {{- include "qdfs.labels" $own | nindent 8 }}
      {{- $annotations := dict "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "uploads" }}
      {{- with $oidc.providers }}
      {{- /* Gateways read the providers at their start, so a change must replace them. */}}
      {{- $_ := set $annotations "checksum/oidc" (toJson . | sha256sum) }}
      {{- end }}
      {{- with $ldap.settings }}
      {{- $_ := set $annotations "checksum/ldap" (toJson . | sha256sum) }}
      {{- end }}
      annotations: {{ toJson (mergeOverwrite $annotations (default dict .Values.gateway.podAnnotations)) }}
    spec:
      {{- include "qdfs.pod" $own | nindent 6 }}
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {{- include "qdfs.selector" $own | nindent 14 }}
      containers:
        - name: gateway
          {{- include "qdfs.container" . | nindent 10 }}
          command: [tini, -g, --, bash, /config/gateway.sh]
          {{- with $args }}
          args: {{ toJson . }}
          {{- end }}
          env:
            # The container does not start until this entry exists. By then, so do the buckets and the S3 key.
            - { name: QDFS_SUPERNODE, valueFrom: { secretKeyRef: { name: {{ $name }}-gateway, key: token } } }
            {{- include "qdfs.env" . | nindent 12 }}
            {{- if $tls }}
            - { name: QDFS_TLS_CERT, value: /tls/tls.crt }
            - { name: QDFS_TLS_KEY, value: /tls/tls.key }
            {{- end }}
            {{- if .Values.gateway.accessLog }}
            - { name: QDFS_ACCESS_LOG, value: "-" }
            {{- end }}
            {{- with .Values.gateway.auditWebhook }}
            {{- if .url }}
            - { name: QDFS_AUDIT_WEBHOOK, value: {{ quote .url }} }
            {{- end }}
            {{- if .existingSecret }}
            {{- $_ := required "gateway.auditWebhook.existingSecret needs gateway.auditWebhook.url" .url }}
            - name: QDFS_AUDIT_WEBHOOK_TOKEN
              valueFrom: { secretKeyRef: { name: {{ quote .existingSecret }}, key: token } }
            {{- end }}
            {{- end }}
            {{- if $ldap.settings }}
            - { name: QDFS_LDAP, value: /config/ldap.toml }
            {{- end }}
            {{- range $variable, $value := $ldap.variables }}
            {{- /* YAML reads an unquoted on or off as a boolean. */}}
            - { name: {{ quote $variable }}, value: {{ kindIs "bool" $value | ternary (ternary "on" "off" (not (empty $value))) $value | quote }} }
            {{- end }}
            {{- if and $ldap.variables $ldap.existingSecret }}
            - name: MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ quote $ldap.existingSecret }}, key: password } }
            {{- end }}
            {{- range $variable, $file := $secretFiles }}
            - { name: {{ quote $variable }}, value: {{ quote $file }} }
            {{- end }}
            {{- with .Values.gateway.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: s3, containerPort: 9000 }
          startupProbe:
            httpGet: { scheme: {{ $scheme }}, port: s3, path: /minio/health/live }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { scheme: {{ $scheme }}, port: s3, path: /minio/health/live }
            timeoutSeconds: 10
            failureThreshold: 6
          # Not /minio/health/cluster: when some files cannot be written, the others must still be served.
          readinessProbe:
            httpGet: { scheme: {{ $scheme }}, port: s3, path: /minio/health/ready }
            periodSeconds: 5
            timeoutSeconds: 5
          # The Service goes on sending requests for a moment after a pod is told to end.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          resources: {{ toJson .Values.gateway.resources }}
          volumeMounts:
            - { name: config, mountPath: /config }
            - { name: uploads, mountPath: /var/tmp }
            {{- if $tls }}
            - { name: tls, mountPath: /tls }
            {{- end }}
            {{- if $oidc.existingSecret }}
            - { name: oidc, mountPath: /oidc }
            {{- end }}
            {{- if $ldap.existingSecret }}
            - { name: ldap, mountPath: /ldap }
            {{- end }}
            {{- if $notifications.existingSecret }}
            - { name: notifications, mountPath: /notifications }
            {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }}-config } }
        # Slow uploads keep their unfinished chunks here.
        - { name: uploads, emptyDir: { sizeLimit: {{ quote (default "20Gi" .Values.gateway.uploadsSizeLimit) }} } }
        {{- if $tls }}
        - { name: tls, secret: { secretName: {{ quote $tls }} } }
        {{- end }}
        {{- with $oidc.existingSecret }}
        - { name: oidc, secret: { secretName: {{ quote . }} } }
        {{- end }}
        {{- with $ldap.existingSecret }}
        - { name: ldap, secret: { secretName: {{ quote . }} } }
        {{- end }}
        {{- with $notifications.existingSecret }}
        - { name: notifications, secret: { secretName: {{ quote . }} } }
        {{- end }}
{{- if .Values.disruptionBudgets }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "qdfs.metadata" $own | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "qdfs.selector" $own | nindent 6 }}
{{- end }}
