{{- /* After an upgrade with --reuse-values from a chart without backups, only the values that the user has set exist. */ -}}
{{- $backup := .Values.backup | default dict -}}
{{- if $backup.to -}}
{{- $name := include "qdfs.name" . -}}
{{- $own := list . "backup" -}}
{{- $schedule := $backup.schedule | default "0 3 * * *" -}}
{{- $isBucket := regexMatch "^(s3|https?)://" $backup.to -}}
{{- if not (or $isBucket (and $backup.existingClaim (regexMatch "^/backup(/|$)" (clean $backup.to)))) -}}
{{- fail "backup.to must be the URL of a bucket, or a directory in /backup, where backup.existingClaim is mounted" -}}
{{- end -}}
apiVersion: batch/v1
kind: CronJob
metadata: {{- include "qdfs.metadata" $own | nindent 2 }}
spec:
  # Without startingDeadlineSeconds, Kubernetes makes up for a missed run.
  schedule: {{ quote $schedule }}
  {{- with $backup.timeZone }}
  timeZone: {{ quote . }}
  {{- end }}
  # A Job never ends while its pod is Terminating on a dead host, so it must not hold up later ones. The lock in the target keeps
  # two runs apart.
  concurrencyPolicy: Allow
  jobTemplate:
    spec:
      # These retries outlast the 30 minutes for which the lock of a killed pod stays in the target.
      backoffLimit: 10
      # Exit code 13: the generation is saved, but not as of one moment. Another run would end in the same way.
      podFailurePolicy:
        rules:
          - { action: FailJob, onExitCodes: { containerName: backup, operator: In, values: [13] } }
      template:
        metadata:
          labels: {{- include "qdfs.labels" $own | nindent 12 }}
          {{- with $backup.podAnnotations }}
          annotations: {{ toJson . }}
          {{- end }}
        spec:
          {{- include "qdfs.pod" $own | nindent 10 }}
          automountServiceAccountToken: false
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "qdfs.container" . | nindent 14 }}
              # The token names only the SuperNode that has made it.
              command: [tini, --, bash, -c, 'QDFS_SUPERNODE="${QDFS_SUPERNODE%@*}@$(</config/supernodes)" exec qdfs "$@"', qdfs]
              args:
                - backup
                - {{ printf "--to=%s" $backup.to | quote }}
                - --wait=5m
                {{- with $backup.keep }}
                - {{ printf "--keep=%s" . | quote }}
                {{- end }}
                {{- if .Values.allowPurge }}
                - --yes
                {{- end }}
              env:
                - { name: QDFS_SUPERNODE, valueFrom: { secretKeyRef: { name: {{ $name }}-admin, key: token } } }
                - { name: QDFS_BACKUP_KEY_FILE, value: /backup-key/key }
                - { name: QDFS_BACKUP_CRON, value: {{ quote $schedule }} }
                - { name: BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS, value: "1" }
                {{- if $isBucket }}
                {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
                - { name: {{ . }}, valueFrom: { secretKeyRef: { name: {{ quote $backup.existingSecret }}, key: {{ . }} } } }
                {{- end }}
                {{- end }}
                {{- with $backup.env }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
              resources: {{ $backup.resources | default dict | toJson }}
              volumeMounts:
                - { name: config, mountPath: /config }
                - { name: key, mountPath: /backup-key }
                {{- if not $isBucket }}
                - { name: target, mountPath: /backup }
                {{- end }}
          volumes:
            - { name: config, configMap: { name: {{ $name }}-config } }
            - name: key
              secret:
                secretName: {{ required "backup.existingSecret must name the Secret with the backup's key" $backup.existingSecret | quote }}
                defaultMode: 0440
            {{- if not $isBucket }}
            - { name: target, persistentVolumeClaim: { claimName: {{ quote $backup.existingClaim }} } }
            {{- end }}
{{- end }}
