{{- $name := include "qdfs.name" . -}}
{{- $own := list . "supernode" -}}
{{- $given := include "qdfs.givenSecret" . -}}
{{ include "qdfs.headlessService" $own }}
  ports:
    - { name: grpc, port: 7000 }
    - { name: https, port: 7080 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "qdfs.metadata" $own | nindent 2 }}
spec:
  replicas: 1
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
      containers:
        - name: supernode
          {{- include "qdfs.container" . | nindent 10 }}
          command: [tini, --, bash, /config/supernode.sh]
          env:
            - { name: NAME, value: {{ quote $name }} }
            - { name: QDFS_DATA, value: /data/qdfs }
            - { name: QDFS_SECRETS_FILE, value: /data/secrets }
            {{- include "qdfs.env" . | nindent 12 }}
            - { name: QDFS_ADVERTISE, value: "{{ include "qdfs.supernodeHost" . }}:7000" }
            - { name: QDFS_ADVERTISE_HTTP, value: "{{ include "qdfs.supernodeHost" . }}:7080" }
            {{- with .Values.supernode.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: grpc, containerPort: 7000 }
            - { name: https, containerPort: 7080 }
          {{- include "qdfs.probes" 0 | nindent 10 }}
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
      volumes:
        - { name: config, configMap: { name: {{ $name }}-config } }
        - { name: state, emptyDir: { medium: Memory } }
        - { name: admin, secret: { secretName: {{ $name }}-admin } }
        - { name: recovery, secret: { secretName: {{ $name }}-recovery, optional: true } }
        {{- if $given }}
        - { name: given, secret: { secretName: {{ quote $given }}, optional: true } }
        {{- end }}
