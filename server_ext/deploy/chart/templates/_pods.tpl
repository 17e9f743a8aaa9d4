{{/* What all objects and pods share. Those that take a list get the root and a component. */}}

{{- define "vgd.selector" -}}
app.kubernetes.io/name: visualgriddev
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "vgd.labels" -}}
{{ include "vgd.selector" . }}
app.kubernetes.io/part-of: visualgriddev
{{- end }}

{{- define "vgd.metadata" -}}
{{- $root := first . -}}
name: {{ $root.Release.Name }}-{{ last . }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "vgd.labels" . | nindent 2 }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{- define "vgd.serverHost" -}}
{{ .Release.Name }}-server.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "vgd.tokenSecret" -}}
{{ .Values.server.existingSecret | default (printf "%s-server" .Release.Name) }}
{{- end }}

{{- define "vgd.pod" -}}
{{/* a Service named vgd-… would turn into variables that look like settings */ -}}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $key, $value := dict "imagePullSecrets" .Values.image.pullSecrets "nodeSelector" .Values.nodeSelector "tolerations" .Values.tolerations "affinity" .Values.affinity }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes the root, the key of the image and the resources. */}}
{{- define "vgd.container" -}}
{{- $root := first . -}}
{{- $image := $root.Values.image -}}
image: {{ printf "%s:%s" (list (trimSuffix "/" $image.registry) (get $image (index . 1)) | compact | join "/") ($image.tag | default $root.Chart.AppVersion | toString) | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
securityContext: {{ toJson $root.Values.securityContext }}
resources: {{ toJson (last .) }}
{{- end }}

{{/* Takes the root and tables of variables; a later one wins. A worker is lost after 10 s of
silence, not 2: a pod at its limit of CPU stands still for a while. */}}
{{- define "vgd.env" -}}
{{- $root := first . -}}
{{- $sandbox := $root.Values.sandbox -}}
{{- $all := dict
  "HOME" "/var/lib/vgd"
  "VGD_STATE_DIR" "/var/lib/vgd/.state"
  "VGD_MESH" "off"
  "VGD_SILENT_AFTER_S" "10"
  "VGD_CONFINE" $sandbox.confine
  "VGD_SANDBOX_NODES" $sandbox.nodes
  "VGD_SANDBOX_NETWORK" $sandbox.network
  "VGD_SANDBOX_VARIABLES" (list $sandbox.variables "FLOW_SECRET_*" | compact | join ",")
-}}
{{- if ne ($sandbox.access | default "paths") "nodeTypes" }}
{{- $_ := merge $all (dict "VGD_SANDBOX_READ" "{folder}" "VGD_SANDBOX_WRITE" "{output}" "VGD_SANDBOX_OWNER_GRANTS" "true") }}
{{- else if not $sandbox.nodes }}
{{- $_ := set $all "VGD_SANDBOX_NODES" "mqtt-broker, http request, websocket-client, tcp *, udp *, influxdb, endpoint, call, chat model, a2a agent, read table, write table, notebook, job" }}
{{- end }}
{{- range $table := prepend (rest .) $root.Values.env }}
{{- range $name, $value := $table }}
{{- $_ := set $all $name $value }}
{{- end }}
{{- end -}}
- name: POD_IP
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
{{- range $name, $value := $all }}
- name: {{ $name | quote }}
  {{- /* toString would write a million as 1e+06 */}}
  value: {{ ternary $value (toJson $value) (kindIs "string" $value) | quote }}
{{- end }}
{{- end }}

{{/* Takes a path, optionally another for readiness, and a port.
The start may take five minutes; a busy process is not ended. */}}
{{- define "vgd.probes" -}}
{{- $request := dict "path" (first .) "port" (last .) | toJson -}}
startupProbe: {httpGet: {{ $request }}, periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 300}
readinessProbe: {httpGet: {{ dict "path" (last (initial .)) "port" (last .) | toJson }}, periodSeconds: 2, timeoutSeconds: 10}
livenessProbe: {httpGet: {{ $request }}, periodSeconds: 20, timeoutSeconds: 20, failureThreshold: 6}
{{- end }}

{{/* Takes the size and the storage class. */}}
{{- define "vgd.claim" -}}
metadata: {name: home}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: {{ first . | quote }}}}
  {{- with last . }}
  storageClassName: {{ quote . }}
  {{- end }}
{{- end }}

{{/* The pod of a flow; the operator adds its label, its secrets and the volume "identities". */}}
{{- define "vgd.workerPod" -}}
metadata:
  labels: {{- include "vgd.podLabels" (list . .Values.worker "worker") | nindent 4 }}
  annotations:
    {{- /* defaults are repeated here because `helm upgrade --reuse-values` omits new values */}}
    {{- $worker := .Values.worker }}
    {{- $delay := int (dig "shutdownDelaySeconds" 5 $worker) }}
    {{- $class := $worker.storageClass | default .Values.server.storageClass }}
    {{- $claim := include "vgd.claim" (list ($worker.storage | default "1Gi") $class) | fromYaml }}
    visualgriddev.io/options: {{ dict "claim" $claim "disruptionBudget" (dig "disruptionBudget" true $worker) | toJson | quote }}
    {{- include "vgd.extra" $worker.podAnnotations | nindent 4 }}
spec:
  {{- include "vgd.pod" . | nindent 2 }}
  {{- include "vgd.podAccount" (list . $worker "worker") | nindent 2 }}
  terminationGracePeriodSeconds: {{ .Values.worker.terminationGracePeriodSeconds }}
  containers:
    - name: worker
      {{- include "vgd.container" (list . "worker" .Values.worker.resources) | nindent 6 }}
      workingDir: /var/lib/vgd
      # a worker writes the certificate that its server renews, so it gets a copy of its own
      args:
        - sh
        - -ec
        - |
          umask 077
          mkdir -p "$VGD_IDENTITY"
          for pair in "$POD_NAME.key:key" "$POD_NAME.crt:certificate" authority.pem:authority revoked.pem:revoked; do
            cat "/etc/vgd/identities/${pair%:*}" > "$VGD_IDENTITY/${pair#*:}.pem"
          done
          exec vgd worker "$@"
        - worker
        - --ephemeral
        - --host=$(POD_IP)
        - --scheduler=tls://{{ include "vgd.serverHost" . }}:8786
      env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_INDEX
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
        {{- $own := dict "VGD_IDENTITY" "/var/lib/vgd/.identity" "VGD_HTTP_HOST" "0.0.0.0" "VGD_METRICS_HOST" "0.0.0.0" "VGD_METRICS_PORT" "9464" }}
        {{- /* the last 15 s are for stopping the flow and saving its state */}}
        {{- $_ := set $own "VGD_DRAIN_TIMEOUT_S" (max 0 (sub $worker.terminationGracePeriodSeconds (add $delay 15))) }}
        {{- /* only the server uses these, and the code of flows runs here */}}
        {{- range $name, $_ := pick .Values.env "VGD_MAIL_SERVER" "VGD_JOB_BROKER" "VGD_ALERT_TO" "VGD_INFLUX_PASSWORD" "VGD_INFLUX_TOKEN" "VGD_SPACE_VARIABLES" }}
        {{- $_ := set $own $name "" }}
        {{- end }}
        {{- include "vgd.env" (list . $own .Values.worker.env) | nindent 8 }}
      ports:
        - {name: http, containerPort: 1880}
        - {name: metrics, containerPort: 9464}
      {{- include "vgd.probes" (list "/metrics?probe=live" "/metrics?probe=ready" "metrics") | nindent 6 }}
      # proxies learn that a pod has left its Service only after it was told to stop
      lifecycle: {preStop: {exec: {command: [sleep, {{ min $delay (div $worker.terminationGracePeriodSeconds 2) | quote }}]}}}
      volumeMounts:
        - {name: home, mountPath: /var/lib/vgd}
        - {name: tmp, mountPath: /tmp}
        - {name: identities, mountPath: /etc/vgd/identities, readOnly: true}
        {{- include "vgd.extra" $worker.extraVolumeMounts | nindent 8 }}
  volumes:
    - {name: home, emptyDir: {}}
    - {name: tmp, emptyDir: {}}
    {{- include "vgd.extra" $worker.extraVolumes | nindent 4 }}
{{- end }}

{{/* The StatefulSet of a space; the hub's service adds its name and its Secret. */}}
{{- define "vgd.space" -}}
{{- $spaces := .Values.hub.spaces -}}
template:
  metadata:
    labels: {{- include "vgd.podLabels" (list . $spaces "space") | nindent 6 }}
    {{- if and $spaces.userClaims $spaces.filesClaim }}
    {{- fail "hub.spaces.userClaims is for a volume per user, and hub.spaces.filesClaim for a shared volume. Set only one of them." }}
    {{- end }}
    annotations:
      visualgriddev.io/options: {{ dict "userClaims" $spaces.userClaims "webhookUrl" ($spaces.webhookUrl | default (printf "http://{service}.%s.svc:1880" .Release.Namespace)) | toJson | quote }}
      {{- include "vgd.extra" $spaces.podAnnotations | nindent 6 }}
  spec:
    {{- include "vgd.pod" . | nindent 4 }}
    {{- include "vgd.podAccount" (list . $spaces "space") | nindent 4 }}
    containers:
      - name: space
        {{- include "vgd.container" (list . "server" $spaces.resources) | nindent 8 }}
        workingDir: /home/jovyan
        args: [python, -P, -m, vgd_server.pod, --host=0.0.0.0]
        env:
          {{- $own := dict "HOME" "/var/lib/vgd" "VGD_STATE_DIR" "/var/lib/vgd/.state" "VGD_WORKERS" (toString $spaces.workers) }}
          {{- $_ := set $own "VGD_HTTP_HOST" (coalesce .Values.hub.env.VGD_HTTP_HOST .Values.env.VGD_HTTP_HOST "0.0.0.0") }}
          {{- range $name, $value := merge $own .Values.env }}
          {{- /* the service hands on its own settings, with the sandbox of spaces */}}
          {{- if or (not (hasPrefix "VGD_" $name)) (has $name (list "VGD_HTTP_HOST" "VGD_STATE_DIR" "VGD_WORKERS")) }}
          - {name: {{ quote $name }}, value: {{ ternary $value (toJson $value) (kindIs "string" $value) | quote }}}
          {{- end }}
          {{- end }}
        ports:
          - {name: api, containerPort: 1881}
          - {name: http, containerPort: {{ coalesce (int .Values.hub.env.VGD_HTTP_PORT) (int .Values.env.VGD_HTTP_PORT) 1880 }}}
        {{- include "vgd.probes" (list "/api" "api") | nindent 8 }}
        volumeMounts:
          - {name: home, mountPath: /var/lib/vgd, subPath: home}
          - {name: tmp, mountPath: /tmp}
          {{- if $spaces.filesClaim }}
          - {name: files, mountPath: /home/jovyan, subPath: {{ quote $spaces.filesSubPath }}}
          {{- else }}
          - {name: home, mountPath: /home/jovyan, subPath: files}
          {{- end }}
          {{- include "vgd.extra" $spaces.extraVolumeMounts | nindent 10 }}
    volumes:
      - {name: tmp, emptyDir: {}}
      {{- with $spaces.filesClaim }}
      - {name: files, persistentVolumeClaim: {claimName: {{ quote . }}}}
      {{- end }}
      {{- include "vgd.extra" $spaces.extraVolumes | nindent 6 }}
volumeClaimTemplates:
  - {{- include "vgd.claim" (list $spaces.storage .Values.hub.storageClass) | nindent 4 }}
{{- end }}

{{/* Continues a list or a table with the user's entries, if there are any. */}}
{{- define "vgd.extra" -}}
{{ with . }}{{ toYaml . }}{{ end }}
{{- end }}

{{/* The remaining templates take the root, a component's values and its name. */}}
{{- define "vgd.podLabels" -}}
{{- $own := include "vgd.labels" . | fromYaml -}}
{{- range $name, $value := (index . 1).podLabels }}
{{- if hasKey $own $name }}
{{- fail (printf "podLabels cannot change %s, because the chart selects pods by it." $name) }}
{{- end }}
{{- $_ := set $own $name (toString $value) }}
{{- end }}
{{- toYaml $own }}
{{- end }}

{{- define "vgd.accountName" -}}
{{- $account := (index . 1).serviceAccount | default dict -}}
{{- if $account.name }}
{{- $account.name }}
{{- else if $account.create }}
{{- (first .).Release.Name }}-{{ last . }}
{{- end }}
{{- end }}

{{/* A pod gets a token only if the user has chosen an account for it. */}}
{{- define "vgd.podAccount" -}}
{{- with include "vgd.accountName" . -}}
serviceAccountName: {{ quote . }}
{{- else -}}
automountServiceAccountToken: false
{{- end }}
{{- end }}

{{/* A service account, bound to the Role of its name. */}}
{{- define "vgd.account" -}}
{{- $root := first . -}}
{{- $name := printf "%s-%s" $root.Release.Name (last .) -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "vgd.metadata" . | nindent 2 }}
  {{- with dig "serviceAccount" "annotations" dict (index . 1) }}
  annotations: {{ toJson . }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "vgd.metadata" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ $root.Release.Namespace | quote }}}
{{- end }}
