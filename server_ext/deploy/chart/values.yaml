# A comment that begins with two hyphens describes the value below it. README.md's table and
# values.schema.json are made from this file: python tests/tools/chart_values.py

image:
  # -- Where the images are, such as `registry.example.org/team`; `server_ext/deploy/build.sh` builds them.
  registry: ""
  # -- Image of the server, the operator, the hub's service and the spaces.
  server: visualgriddev-server
  # -- Image of the pods of flows. It has no pandas; `visualgriddev-server` has. A flow may name its own.
  worker: visualgriddev-worker
  # -- Tag of both; the chart's `appVersion` when empty.
  tag: ""
  # -- `Always`, `IfNotPresent` or `Never`.
  pullPolicy: IfNotPresent
  # -- Secrets for the registry: `[{name: …}]`.
  pullSecrets: []

crd:
  # -- Whether this release installs and upgrades the custom resource definition. One release of a cluster does.
  install: true

sandbox:
  # -- Whose code is confined (`VGD_CONFINE`); empty switches that off. Spaces are confined unless it is empty.
  confine: deployments,jobs
  # -- Node types that run although they reach past the sandbox. A flow's status names those that it lacks.
  nodes: mqtt-broker, http request, websocket-client, tcp *, udp *, influxdb, endpoint, call, chat model, a2a agent, read table, write table, notebook, job
  # -- Hosts that confined code may connect to: `example.org:443, *.example.org`.
  network: ""
  # -- Variables of the pod that confined flows see, besides their `spec.secrets`.
  variables: TZ

# -- Variables of all pods, by name; every setting of the platform is one.
env: {}

# -- Security context of all pods. OpenShift assigns the ids itself: set them to `null` there.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # else every start would open the private keys on the volume to the group
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# -- Security context of all containers; with the one above it meets the Pod Security Standard `restricted`.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# -- Node selector of all pods; a flow's `spec.placement` takes its place, as of the next two.
nodeSelector: {}
# -- Tolerations of all pods.
tolerations: []
# -- Affinity of all pods.
affinity: {}

networkPolicy:
  # -- Let only the pods that need them reach the server, the spaces and the links between workers.
  enabled: true
  # -- Further peers that may reach the server (Prometheus, an ingress) and the workers' metrics.
  from: []

server:
  # -- Secret whose key `token` opens the REST API. When empty, Helm makes one and keeps it; tools that only render the chart (Argo CD) need their own.
  existingSecret: ""
  # -- Worker processes inside the server's pod, for flows that are deployed by `vgd deploy`.
  workers: 0
  # -- Variables of the server alone, by name.
  env: {}
  # -- Secrets and ConfigMaps with more of them, as a container's `envFrom`.
  envFrom: []
  # -- Size of the volume with revisions, logs, state and the certificate authority. It outlives the release.
  storage: 10Gi
  # -- Its storage class; the cluster's default when empty.
  storageClass: ""
  # -- Requests and limits.
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {memory: 2Gi}

operator:
  # -- Largest flow, in bytes of JSON.
  maxFlowBytes: 2097152
  # -- Time for fetching a flow by URL or git.
  fetchSeconds: 30
  # -- Hosts that flows may be fetched from; `*` stands for any text. An empty list allows none.
  fetchFrom: ["*"]
  # -- Requests and limits.
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 512Mi}

worker:
  # -- Variables of the pods of flows, by name.
  env: {}
  # -- Time for a pod to stop its flow and hand its state to the server.
  terminationGracePeriodSeconds: 60
  # -- Requests and limits, unless a flow has its own. One copy of a flow uses one core at most.
  resources:
    requests: {cpu: 100m, memory: 192Mi}
    limits: {memory: 1Gi}

hub:
  # -- Be the service `vgd` of a Zero to JupyterHub in this namespace, with a pod for each space.
  enabled: false
  # -- The hub's API inside the cluster.
  apiUrl: http://hub:8081/hub/api
  # -- The hub's `hub.baseUrl`.
  baseUrl: /
  # -- The hub's address as people type it, for links in notices.
  publicUrl: ""
  # -- Secret in which Zero to JupyterHub keeps the token of the service.
  secretName: hub
  # -- Its key there.
  secretKey: hub.services.vgd.apiToken
  # -- Variables of the service, by name; the spaces get those that begin with `VGD_`, except for the mail server, the job broker and Vault, which the service uses for them.
  env: {}
  # -- Size of the volume with the service's audit log.
  storage: 1Gi
  # -- Storage class of that volume and of those of the spaces; the cluster's default when empty.
  storageClass: ""
  # -- Requests and limits of the service.
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 512Mi}
  spaces:
    # -- Worker processes inside each space's pod.
    workers: 1
    # -- Size of each space's volume. It outlives the space.
    storage: 2Gi
    # -- A ReadWriteMany claim with a folder for each person, the hub's `singleuser.storage.static.pvcName`. Jobs of notebooks need it; without it a space has only what was deployed to it.
    filesClaim: ""
    # -- A person's folder in it; `{username}` is escaped as KubeSpawner does it.
    filesSubPath: "{username}"
    # -- Requests and limits of each space.
    resources:
      requests: {cpu: 100m, memory: 512Mi}
      limits: {memory: 2Gi}
