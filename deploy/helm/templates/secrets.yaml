{{- $name := include "qdfs.name" . -}}
{{- $filled := list "admin" "recovery" "join" "gateway" "s3" -}}
# These Secrets are empty here, and setup.sh fills them. So no upgrade has a value to change, and Helm stores none.
# Like the volumes, they outlast the release.
{{- range $filled }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "qdfs.metadata" (list $ .) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
{{- end }}
{{- if .Values.s3.accessKey }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "qdfs.metadata" (list . "given-key") | nindent 2 }}
data:
  {{ quote .Values.s3.accessKeyEntry }}: {{ b64enc .Values.s3.accessKey | quote }}
  {{ quote .Values.s3.secretKeyEntry }}: {{ b64enc .Values.s3.secretKey | quote }}
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "qdfs.metadata" (list . "setup") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "qdfs.metadata" (list . "setup") | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, patch]
    resourceNames:
      {{- range $filled }}
      - {{ $name }}-{{ . }}
      {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "qdfs.metadata" (list . "setup") | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-setup }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-setup, namespace: {{ quote .Release.Namespace }} }
