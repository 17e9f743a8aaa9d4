{{- $operator := list . "operator" -}}
{{- $workerPod := include "vgd.workerPod" . | fromYaml | toJson -}}
{{ include "vgd.account" (list . .Values.operator "operator") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "vgd.metadata" $operator | nindent 2 }}
rules:
  - {apiGroups: [visualgriddev.io], resources: [visualgriddevflows], verbs: [get, list, watch, patch]}
  - {apiGroups: [visualgriddev.io], resources: [visualgriddevflows/status], verbs: [patch]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, create, patch, delete]}
  - {apiGroups: [""], resources: [secrets, services], verbs: [get, list, watch, create, patch]}
  - {apiGroups: [""], resources: [configmaps], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
  # to move the data of running pods to volumes
  - {apiGroups: [""], resources: [pods], verbs: [get, list, create, patch, delete]}
  - {apiGroups: [""], resources: [pods/exec, persistentvolumeclaims], verbs: [get, create]}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "vgd.metadata" $operator | nindent 2 }}
data:
  worker-pod.json: {{ toJson $workerPod }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "vgd.metadata" $operator | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "vgd.selector" $operator | nindent 6 }}
  template:
    metadata:
      labels: {{- include "vgd.podLabels" (list . .Values.operator "operator") | nindent 8 }}
      annotations:
        visualgriddev.io/worker-pod: {{ sha256sum $workerPod | quote }}
        {{- include "vgd.extra" .Values.operator.podAnnotations | nindent 8 }}
    spec:
      {{- include "vgd.pod" . | nindent 6 }}
      serviceAccountName: {{ .Release.Name }}-operator
      containers:
        - name: operator
          {{- include "vgd.container" (list . "server" .Values.operator.resources) | nindent 10 }}
          workingDir: /var/lib/vgd
          args:
            - vgd
            - operator
            - --worker-pod=/etc/vgd/operator/worker-pod.json
            - --health=http://0.0.0.0:8080/healthz
            - --max-flow-bytes={{ int64 .Values.operator.maxFlowBytes }}
            - --fetch-seconds={{ .Values.operator.fetchSeconds }}
            - {{ printf "--fetch-from=%s" (join "," .Values.operator.fetchFrom) | quote }}
          env:
            {{- $own := dict "VGD_SERVER_URL" (printf "http://%s:1881/" (include "vgd.serverHost" .)) }}
            {{- include "vgd.env" (list . $own) | nindent 12 }}
            - name: VGD_SERVER_TOKEN
              valueFrom: {secretKeyRef: {name: {{ include "vgd.tokenSecret" . | quote }}, key: token}}
          ports:
            - {name: health, containerPort: 8080}
          {{- include "vgd.probes" (list "/healthz" "health") | nindent 10 }}
          volumeMounts:
            - {name: home, mountPath: /var/lib/vgd}
            - {name: tmp, mountPath: /tmp}
            - {name: templates, mountPath: /etc/vgd/operator, readOnly: true}
            {{- include "vgd.extra" .Values.operator.extraVolumeMounts | nindent 12 }}
      volumes:
        - {name: home, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        - {name: templates, configMap: {name: {{ .Release.Name }}-operator}}
        {{- include "vgd.extra" .Values.operator.extraVolumes | nindent 8 }}
