{{- $name := include "qdfs.name" . -}}
{{- $own := list . "datanode" -}}
{{- include "qdfs.checkRemoval" . -}}
{{ include "qdfs.headlessService" $own }}
  ports:
    - { name: grpc, port: 7101 }
    - { name: https, port: 7181 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "qdfs.metadata" $own | nindent 2 }}
spec:
  replicas: {{ int .Values.datanode.replicas }}
  serviceName: {{ $name }}-datanode
  # All start at once, because files need a quorum. Upgrades still go one by one.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "qdfs.selector" $own | nindent 6 }}
  volumeClaimTemplates: {{- include "qdfs.claim" .Values.datanode | nindent 4 }}
  template:
    metadata:
      labels: {{- include "qdfs.labels" $own | nindent 8 }}
      {{- with .Values.datanode.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "qdfs.pod" $own | nindent 6 }}
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          minDomains: {{ int .Values.datanode.minHosts }}
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "qdfs.selector" $own | nindent 14 }}
      initContainers:
        - name: join
          {{- include "qdfs.container" . | nindent 10 }}
          command: [tini, -g, --, bash, /config/join.sh]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: HOST, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
          resources: {{ toJson .Values.datanode.resources }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: state, mountPath: /state }
            - { name: config, mountPath: /config }
            - { name: join, mountPath: /join }
      containers:
        - name: datanode
          {{- include "qdfs.container" . | nindent 10 }}
          args: [datanode, --config, /state/qdfs.toml]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: QDFS_DATA, value: /data/qdfs }
            {{- include "qdfs.env" . | nindent 12 }}
            - { name: QDFS_ADVERTISE, value: "$(POD).{{ include "qdfs.domain" $own }}:7101" }
            - { name: QDFS_ADVERTISE_HTTP, value: "$(POD).{{ include "qdfs.domain" $own }}:7181" }
            {{- with .Values.datanode.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: grpc, containerPort: 7101 }
            - { name: https, containerPort: 7181 }
          {{- include "qdfs.liveness" 7181 | nindent 10 }}
          {{- include "qdfs.probes" .Values.datanode.readyAfterSeconds | nindent 10 }}
          resources: {{ toJson .Values.datanode.resources }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: state, mountPath: /state, readOnly: true }
      volumes:
        - { name: config, configMap: { name: {{ $name }}-config } }
        - { name: state, emptyDir: { medium: Memory } }
        - { name: join, secret: { secretName: {{ $name }}-join, optional: true } }
{{- if .Values.disruptionBudgets }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "qdfs.metadata" $own | nindent 2 }}
spec:
  # Any DataNodes may share a file, so more replicas allow no more than the quorum does.
  maxUnavailable: {{ (include "qdfs.quorum" . | fromJson).spare }}
  # A DataNode that is not ready does not vote.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "qdfs.selector" $own | nindent 6 }}
{{- end }}
