{{- $server := list . "server" -}}
{{- if gt (len .Release.Name) 40 }}
{{- fail "the release name must have at most 40 characters, because it is part of pod names" }}
{{- end }}
{{- /* a release from before these two values must not change its access without a word */}}
{{- $closed := "visualgriddev.io/closed-by-default" }}
{{- $service := lookup "v1" "Service" .Release.Namespace (printf "%s-server" .Release.Name) }}
{{- $isStated := and .Values.sandbox.access .Values.networkPolicy.webhooks }}
{{- if and .Release.IsUpgrade (not $isStated) (not (dig "metadata" "annotations" $closed "" $service)) }}
{{- fail "This chart restricts flows by path and host, and admits only this namespace and networkPolicy.from to their webhooks. State what this release should have. To keep its access as it is, add --set sandbox.access=nodeTypes --set networkPolicy.webhooks=anywhere. To restrict it, add --set sandbox.access=paths --set sandbox.nodes= --set networkPolicy.webhooks=namespace, list the hosts that flows use in sandbox.network, and your ingress controller in networkPolicy.from." }}
{{- end }}
{{- if not .Values.server.existingSecret }}
{{- $before := lookup "v1" "Secret" .Release.Namespace (include "vgd.tokenSecret" .) }}
apiVersion: v1
kind: Secret
metadata: {{- include "vgd.metadata" $server | nindent 2 }}
data:
  token: {{ dig "data" "token" (randAlphaNum 48 | b64enc) $before | quote }}
---
{{- end }}
apiVersion: v1
kind: Service
metadata: {{- include "vgd.metadata" $server | nindent 2 }}
  annotations: {{ dict $closed "true" | toJson }}
spec:
  selector: {{- include "vgd.selector" $server | nindent 4 }}
  ports:
    - {name: api, port: 1881, targetPort: api}
    - {name: scheduler, port: 8786, targetPort: scheduler}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "vgd.metadata" $server | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ .Release.Name }}-server
  # with OrderedReady a pod that never became ready would block the upgrade that fixes it
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "vgd.selector" $server | nindent 6 }}
  template:
    metadata:
      labels: {{- include "vgd.podLabels" (list . .Values.server "server") | nindent 8 }}
      {{- with .Values.server.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "vgd.pod" . | nindent 6 }}
      {{- include "vgd.podAccount" (list . .Values.server "server") | nindent 6 }}
      terminationGracePeriodSeconds: 90  # it waits up to 60 s for running jobs
      containers:
        - name: server
          {{- include "vgd.container" (list . "server" .Values.server.resources) | nindent 10 }}
          workingDir: /var/lib/vgd
          args: [python, -P, -m, vgd_server.pod, --host=0.0.0.0, --authority]
          env:
            {{- $own := dict "VGD_LISTEN" "$(POD_IP)" "VGD_SCHEDULER_PORT" "8786" "VGD_WORKERS" .Values.server.workers "VGD_HTTP_WORKER_HOST" "0.0.0.0" }}
            {{- include "vgd.env" (list . $own .Values.server.env) | nindent 12 }}
            - name: VGD_SERVER_TOKEN
              valueFrom: {secretKeyRef: {name: {{ include "vgd.tokenSecret" . | quote }}, key: token}}
          {{- with .Values.server.envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports:
            - {name: api, containerPort: 1881}
            - {name: scheduler, containerPort: 8786}
          {{- include "vgd.probes" (list "/api" "api") | nindent 10 }}
          volumeMounts:
            - {name: home, mountPath: /var/lib/vgd}
            - {name: tmp, mountPath: /tmp}
            {{- include "vgd.extra" .Values.server.extraVolumeMounts | nindent 12 }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- include "vgd.extra" .Values.server.extraVolumes | nindent 8 }}
  volumeClaimTemplates:
    - {{- include "vgd.claim" (list .Values.server.storage .Values.server.storageClass) | nindent 6 }}
