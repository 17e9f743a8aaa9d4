{{- define "vgd.policy" -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "vgd.metadata" . | nindent 2 }}
spec:
  podSelector: {matchLabels: {{ include "vgd.selector" . | fromYaml | toJson }}}
  policyTypes: [Ingress]
{{- end }}

{{- define "vgd.peer" -}}
{podSelector: {matchLabels: {{ include "vgd.selector" . | fromYaml | toJson }}}}
{{- end }}

{{- if .Values.networkPolicy.enabled }}
{{ include "vgd.policy" (list . "server") }}
  ingress:
    - from: [{{ include "vgd.peer" (list . "operator") }}]
      ports: [{port: api}]
    - from: [{{ include "vgd.peer" (list . "worker") }}]
      ports: [{port: scheduler}]
    {{- with .Values.networkPolicy.from }}
    - from: {{ toJson . }}
    {{- end }}
---
{{ include "vgd.policy" (list . "worker") }}
  ingress:
    # links and wires take free ports; both ends show certificates
    - from:
        - {{ include "vgd.peer" (list . "server") }}
        - {{ include "vgd.peer" (list . "worker") }}
    - ports: [{port: http}]
      {{- if ne (.Values.networkPolicy.webhooks | default "namespace") "anywhere" }}
      from: [{podSelector: {}}]
      {{- end }}
    {{- with .Values.networkPolicy.from }}
    - from: {{ toJson . }}
    {{- end }}
{{- if .Values.hub.enabled }}
---
{{ include "vgd.policy" (list . "space") }}
  ingress:
    - from: [{{ include "vgd.peer" (list . "spaces") }}]
      ports: [{port: api}]
    {{- with dig "webhooksFrom" (list (dict "podSelector" dict)) .Values.hub.spaces }}
    - from: {{ toJson . }}
      ports: [{port: http}]
    {{- end }}
{{- end }}
{{- end }}
