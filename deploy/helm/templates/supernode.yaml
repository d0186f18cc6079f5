{{- $name := include "qdfs.name" . -}}
{{- $own := list . "supernode" -}}
{{- $given := include "qdfs.givenSecret" . -}}
{{- $userSecrets := (.Values.provision).existingSecret -}}
{{- $count := int (include "qdfs.supernodes" .) -}}
{{ include "qdfs.headlessService" $own }}
  ports:
    - { name: grpc, port: 7000 }
    - { name: https, port: 7080 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "qdfs.metadata" $own | nindent 2 }}
spec:
  replicas: {{ $count }}
  serviceName: {{ $name }}-supernode
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "qdfs.selector" $own | nindent 6 }}
  volumeClaimTemplates: {{- include "qdfs.claim" .Values.supernode | nindent 4 }}
  template:
    metadata:
      labels: {{- include "qdfs.labels" $own | nindent 8 }}
      annotations:
        kubectl.kubernetes.io/default-container: setup
        checksum/setup: {{ .Files.Get "scripts/setup.sh" | sha256sum | quote }}
        {{- with .Values.supernode.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "qdfs.pod" $own | nindent 6 }}
      serviceAccountName: {{ $name }}-setup
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "qdfs.selector" $own | nindent 14 }}
      containers:
        - name: supernode
          {{- include "qdfs.container" . | nindent 10 }}
          command: [tini, --, bash, /config/supernode.sh, {{ if .Values.compress }}--compress{{ else }}--no-compress{{ end }}{{ if .Values.allowPurge }}, --yes{{ end }}]
          env:
            - { name: NAME, value: {{ quote $name }} }
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: QDFS_DATA, value: /data/qdfs }
            - { name: QDFS_SECRETS_FILE, value: /data/secrets }
            {{- include "qdfs.env" . | nindent 12 }}
            - { name: QDFS_ADVERTISE, value: "$(POD).{{ include "qdfs.domain" $own }}:7000" }
            - { name: QDFS_ADVERTISE_HTTP, value: "$(POD).{{ include "qdfs.domain" $own }}:7080" }
            {{- with .Values.supernode.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: grpc, containerPort: 7000 }
            - { name: https, containerPort: 7080 }
          {{- include "qdfs.liveness" 7080 | nindent 10 }}
          {{- include "qdfs.probes" (ternary 0 .Values.datanode.readyAfterSeconds (eq $count 1)) | nindent 10 }}
          resources: {{ toJson .Values.supernode.resources }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /config }
            - { name: admin, mountPath: /admin }
            - { name: recovery, mountPath: /recovery }
        - name: setup
          {{- include "qdfs.container" . | nindent 10 }}
          command: [tini, -g, -e, "143", --, bash, /config/setup.sh]
          env:
            - { name: NAME, value: {{ quote $name }} }
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: QDFS_SUPERNODE_FILE, value: /state/admin-token }
            {{- if $given }}
            - { name: ACCESS_KEY_FILE, value: {{ print "/given/" .Values.s3.accessKeyEntry | quote }} }
            - { name: SECRET_KEY_FILE, value: {{ print "/given/" .Values.s3.secretKeyEntry | quote }} }
            {{- end }}
          resources: {{ toJson .Values.setup.resources }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /config }
            - { name: state, mountPath: /state }
            {{- if $given }}
            - { name: given, mountPath: /given }
            {{- end }}
            {{- if $userSecrets }}
            - { name: provision, mountPath: /provision }
            {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }}-config } }
        - { name: state, emptyDir: { medium: Memory } }
        - { name: admin, secret: { secretName: {{ $name }}-admin } }
        - { name: recovery, secret: { secretName: {{ $name }}-recovery, optional: true } }
        {{- if $given }}
        - { name: given, secret: { secretName: {{ quote $given }}, optional: true } }
        {{- end }}
        {{- with $userSecrets }}
        - { name: provision, secret: { secretName: {{ quote . }}, optional: true } }
        {{- end }}
{{- if and .Values.disruptionBudgets (gt $count 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "qdfs.metadata" $own | nindent 2 }}
spec:
  maxUnavailable: {{ div (sub $count 1) 2 }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "qdfs.selector" $own | nindent 6 }}
{{- end }}
