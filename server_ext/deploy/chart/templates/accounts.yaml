{{- /* The optional service accounts of the pods that do not call the Kubernetes API. */}}
{{- range $component, $values := dict "server" .Values.server "worker" .Values.worker "space" .Values.hub.spaces }}
{{- $arguments := list $ $values $component }}
{{- $account := $values.serviceAccount | default dict }}
{{- if $account.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "vgd.accountName" $arguments | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "vgd.labels" $arguments | nindent 4 }}
  annotations: {{ $account.annotations | default dict | toJson }}
{{- else if $account.annotations }}
{{- fail (printf "The %s's serviceAccount.annotations need serviceAccount.create=true. Annotate an existing account with kubectl." $component) }}
{{- end }}
{{- end }}
