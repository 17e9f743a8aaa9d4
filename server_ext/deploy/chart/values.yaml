# A comment that begins with two hyphens describes the value below it. README.md's table and
# values.schema.json are generated from this file: python tests/tools/chart_values.py

image:
  # -- Image registry, such as `registry.example.org/team`. Build the images with `server_ext/deploy/build.sh`.
  registry: ""
  # -- Image for the server, the operator, the hub service and the spaces.
  server: visualgriddev-server
  # -- Image for flow pods. Unlike `visualgriddev-server`, it does not include pandas. A flow can override it.
  worker: visualgriddev-worker
  # -- Tag for both images. Defaults to the chart's `appVersion`.
  tag: ""
  # -- `Always`, `IfNotPresent` or `Never`.
  pullPolicy: IfNotPresent
  # -- Image pull secrets: `[{name: …}]`.
  pullSecrets: []

crd:
  # -- Whether this release installs and upgrades the custom resource definition. Enable it for only one release per cluster.
  install: true

sandbox:
  # -- What runs in a sandbox (`VGD_CONFINE`). Spaces are also sandboxed. An empty value disables the sandbox.
  confine: deployments,jobs
  # -- `paths`, the default: as on a new hub, flows read their folder, write to `output/`, and get more by their owners' grants. `nodeTypes`: no paths and no grants, and the file and network nodes are unrestricted.
  access: ""
  # -- Node types that are allowed to access resources outside the sandbox. With `nodeTypes`, it replaces the file and network nodes. A flow's status lists any others that it needs.
  nodes: ""
  # -- Hosts that sandboxed code can connect to: `example.org:443, *.example.org`.
  network: ""
  # -- Pod environment variables that sandboxed flows can read, in addition to their `spec.secrets`.
  variables: TZ

# -- Environment variables for all pods, by name. Every platform setting is available as a variable.
env: {}

# -- Security context for all pods. On OpenShift, which assigns the IDs itself, set them to `null`.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise, every start would give the group access to the private keys on the volume.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# -- Security context for all containers. Together with `podSecurityContext`, it meets the `restricted` Pod Security Standard.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# -- Node selector for all pods. A flow's `spec.placement` overrides this, `tolerations` and `affinity`.
nodeSelector: {}
# -- Tolerations for all pods.
tolerations: []
# -- Affinity for all pods.
affinity: {}

networkPolicy:
  # -- Restrict access to the server, the spaces and the links between workers to the pods that need it.
  enabled: true
  # -- Who can call the HTTP routes of flow pods. `namespace`, the default: the pods of this namespace and the peers in `from`. `anywhere`: every source.
  webhooks: ""
  # -- Additional peers that can access the server and the flow pods, such as Prometheus or an ingress controller.
  from: []

server:
  # -- Existing Secret with the REST API token in the `token` key. If empty, Helm generates one and keeps it. Required for tools that only render the chart, such as Argo CD.
  existingSecret: ""
  # -- Worker processes inside the server's pod, for flows deployed with `vgd deploy`.
  workers: 0
  # -- Environment variables for the server only, by name.
  env: {}
  # -- Secrets and ConfigMaps with additional variables, in the format of a container's `envFrom`.
  envFrom: []
  # -- Size of the volume with revisions, logs, state and the certificate authority. It is kept when the release is uninstalled.
  storage: 10Gi
  # -- Storage class for that volume. Defaults to the cluster's default class.
  storageClass: ""
  # -- Resource requests and limits.
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {memory: 2Gi}
  serviceAccount:
    # -- Create a service account without permissions for the server.
    create: false
    # -- Name of that account, or of an existing one. A created account defaults to `RELEASE-server`.
    name: ""
    # -- Annotations for the created account, such as a cloud identity.
    annotations: {}
  # -- Additional pod labels for the server.
  podLabels: {}
  # -- Pod annotations for the server.
  podAnnotations: {}
  # -- Additional volumes for the server.
  extraVolumes: []
  # -- Mounts of those volumes.
  extraVolumeMounts: []

operator:
  # -- Maximum flow size, in bytes of JSON.
  maxFlowBytes: 2097152
  # -- Timeout for fetching a flow from a URL or git repository.
  fetchSeconds: 30
  # -- Hosts that flows may be fetched from. `*` is a wildcard. An empty list allows none.
  fetchFrom: ["*"]
  # -- Resource requests and limits.
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 512Mi}
  serviceAccount:
    # -- Annotations for the service account `RELEASE-operator`.
    annotations: {}
  # -- Additional pod labels for the operator.
  podLabels: {}
  # -- Pod annotations for the operator.
  podAnnotations: {}
  # -- Additional volumes for the operator.
  extraVolumes: []
  # -- Mounts of those volumes.
  extraVolumeMounts: []

worker:
  # -- Environment variables for flow pods, by name.
  env: {}
  # -- Grace period for a pod to finish its requests and messages. The last 15 seconds are for stopping the flow and saving its state on the server.
  terminationGracePeriodSeconds: 60
  # -- How long a terminating pod keeps serving while proxies and load balancers remove it, up to half of the grace period.
  shutdownDelaySeconds: 5
  # -- Give each flow a PodDisruptionBudget that allows one unavailable pod. Disable it if you have your own, because a pod with two budgets cannot be evicted.
  disruptionBudget: true
  # -- Size of each pod's volume, for flows that store data. It does not affect flows that already have volumes.
  storage: 1Gi
  # -- Storage class for those volumes. Defaults to `server.storageClass`.
  storageClass: ""
  # -- Default resource requests and limits for flows. Each replica uses at most one core.
  resources:
    requests: {cpu: 100m, memory: 192Mi}
    limits: {memory: 1Gi}
  serviceAccount:
    # -- Create a service account without permissions for flow pods.
    create: false
    # -- Name of that account, or of an existing one. A created account defaults to `RELEASE-worker`.
    name: ""
    # -- Annotations for the created account, such as a cloud identity.
    annotations: {}
  # -- Additional pod labels for flow pods.
  podLabels: {}
  # -- Pod annotations for flow pods.
  podAnnotations: {}
  # -- Additional volumes for flow pods.
  extraVolumes: []
  # -- Mounts of those volumes.
  extraVolumeMounts: []

hub:
  # -- Run as the `vgd` service of a Zero to JupyterHub installation in this namespace, with one pod per space.
  enabled: false
  # -- URL of the hub API inside the cluster.
  apiUrl: http://hub:8081/hub/api
  # -- The hub's `hub.baseUrl`.
  baseUrl: /
  # -- Public URL of the hub, for links in notifications.
  publicUrl: ""
  # -- Secret in which Zero to JupyterHub stores the service token.
  secretName: hub
  # -- Key of the token in that Secret.
  secretKey: hub.services.vgd.apiToken
  # -- Environment variables for the service, by name. Spaces inherit those that start with `VGD_`, except for the mail server, the job broker and Vault, which the service accesses on their behalf.
  env: {}
  # -- Size of the volume with the service's audit log.
  storage: 1Gi
  # -- Storage class for that volume and the space volumes. Defaults to the cluster's default class.
  storageClass: ""
  # -- Resource requests and limits for the service.
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 512Mi}
  serviceAccount:
    # -- Annotations for the service account `RELEASE-spaces`.
    annotations: {}
  # -- Additional pod labels for the hub service.
  podLabels: {}
  # -- Pod annotations for the hub service.
  podAnnotations: {}
  # -- Additional volumes for the hub service.
  extraVolumes: []
  # -- Mounts of those volumes.
  extraVolumeMounts: []
  spaces:
    # -- Worker processes inside each space's pod.
    workers: 1
    # -- Size of each space's volume. It is kept when the space is deleted.
    storage: 2Gi
    # -- Mount each user's own volume in their space, for the hub's default `singleuser.storage.type: dynamic`. Apply the generated hub values first, which keep a user's two pods on one node.
    userClaims: false
    # -- A ReadWriteMany claim with a folder for each user: the hub's `singleuser.storage.static.pvcName`. Notebook jobs require this or `userClaims`. Without either, a space has only what was deployed to it.
    filesClaim: ""
    # -- Each user's folder on that volume. `{username}` is escaped as in KubeSpawner.
    filesSubPath: "{username}"
    # -- Network policy peers that can call the HTTP routes of spaces. Defaults to the pods of this namespace; add your ingress controller. An empty list allows none.
    webhooksFrom: [{podSelector: {}}]
    # -- Base URL shown for those routes, if you publish them: `https://{service}.hooks.example.org`. `{service}` is the name of the space's Service. Defaults to its address in the cluster.
    webhookUrl: ""
    # -- Resource requests and limits for each space.
    resources:
      requests: {cpu: 100m, memory: 512Mi}
      limits: {memory: 2Gi}
    serviceAccount:
      # -- Create a service account without permissions for space pods.
      create: false
      # -- Name of that account, or of an existing one. A created account defaults to `RELEASE-space`.
      name: ""
      # -- Annotations for the created account, such as a cloud identity.
      annotations: {}
    # -- Additional pod labels for space pods.
    podLabels: {}
    # -- Pod annotations for space pods.
    podAnnotations: {}
    # -- Additional volumes for space pods.
    extraVolumes: []
    # -- Mounts of those volumes.
    extraVolumeMounts: []
