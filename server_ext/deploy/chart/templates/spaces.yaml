{{- if .Values.hub.enabled -}}
{{- $spaces := list . "spaces" -}}
{{- $hub := .Values.hub -}}
{{- $space := include "vgd.space" . | fromYaml | toJson -}}
{{- $base := printf "/%s/" (trimAll "/" $hub.baseUrl) | replace "//" "/" -}}
{{ include "vgd.account" (list . $hub "spaces") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "vgd.metadata" $spaces | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, create, patch, delete]}
  - {apiGroups: [""], resources: [secrets, services], verbs: [get, create, patch]}
  {{- if $hub.spaces.userClaims }}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list]}
  {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "vgd.metadata" $spaces | nindent 2 }}
data:
  space.json: {{ toJson $space }}
---
apiVersion: v1
kind: Service
metadata: {{- include "vgd.metadata" $spaces | nindent 2 }}
spec:
  selector: {{- include "vgd.selector" $spaces | nindent 4 }}
  ports:
    - {name: http, port: 8814, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "vgd.metadata" $spaces | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ .Release.Name }}-spaces
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "vgd.selector" $spaces | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "vgd.podLabels" (list . $hub "spaces") | nindent 8 }}
        hub.jupyter.org/network-access-hub: "true"
      annotations:
        visualgriddev.io/space: {{ sha256sum $space | quote }}
        {{- include "vgd.extra" $hub.podAnnotations | nindent 8 }}
    spec:
      {{- include "vgd.pod" . | nindent 6 }}
      serviceAccountName: {{ .Release.Name }}-spaces
      containers:
        - name: service
          {{- include "vgd.container" (list . "server" $hub.resources) | nindent 10 }}
          workingDir: /var/lib/vgd
          args: [vgd, serve, --hub]
          env:
            {{- $roles := dict }}
            {{- range list "viewer" "editor" "runner" "operator" "admin" }}
            {{- $_ := set $roles (printf "vgd-%s" .) (list .) }}
            {{- end }}
            {{- $own := dict
              "JUPYTERHUB_API_URL" $hub.apiUrl
              "JUPYTERHUB_BASE_URL" $base
              "JUPYTERHUB_CLIENT_ID" "service-vgd"
              "JUPYTERHUB_OAUTH_ACCESS_SCOPES" (list "access:services!service=vgd")
              "JUPYTERHUB_SERVICE_NAME" "vgd"
              "JUPYTERHUB_SERVICE_PREFIX" (printf "%sservices/vgd/" $base)
              "JUPYTERHUB_SERVICE_URL" "http://0.0.0.0:8814"
              "VGD_CONFINE" (and .Values.sandbox.confine (printf "%s,spaces" .Values.sandbox.confine))
              "VGD_HUB_RELAY_URL" (printf "http://%s-spaces.%s.svc:8814" .Release.Name .Release.Namespace)
              "VGD_HUB_ROLES" $roles
              "VGD_PUBLIC_URL" $hub.publicUrl
              "VGD_SPACES_DIR" "/var/lib/vgd/spaces"
              "VGD_SPACE_POD" "/etc/vgd/spaces/space.json"
            }}
            {{- include "vgd.env" (list . $own $hub.env) | nindent 12 }}
            - name: JUPYTERHUB_API_TOKEN
              valueFrom: {secretKeyRef: {name: {{ quote $hub.secretName }}, key: {{ quote $hub.secretKey }}}}
          ports:
            - {name: http, containerPort: 8814}
          # every path leads to the hub's log-in
          readinessProbe: {tcpSocket: {port: http}, periodSeconds: 5}
          livenessProbe: {tcpSocket: {port: http}, periodSeconds: 20, failureThreshold: 15}
          volumeMounts:
            - {name: home, mountPath: /var/lib/vgd}
            - {name: tmp, mountPath: /tmp}
            - {name: templates, mountPath: /etc/vgd/spaces, readOnly: true}
            {{- include "vgd.extra" $hub.extraVolumeMounts | nindent 12 }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: templates, configMap: {name: {{ .Release.Name }}-spaces}}
        {{- include "vgd.extra" $hub.extraVolumes | nindent 8 }}
  volumeClaimTemplates:
    - {{- include "vgd.claim" (list $hub.storage $hub.storageClass) | nindent 6 }}
{{- end }}
