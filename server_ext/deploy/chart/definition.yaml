apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: visualgriddevflows.visualgriddev.io
  annotations:
    # deleting the definition would delete every flow of the cluster
    helm.sh/resource-policy: keep
spec:
  group: visualgriddev.io
  scope: Namespaced
  names:
    kind: VisualGridDevflow
    plural: visualgriddevflows
    singular: visualgriddevflow
    shortNames: [vgdflow, vgdflows]
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Desired, type: integer, jsonPath: .status.desiredReplicas}
        - {name: Running, type: integer, jsonPath: .status.readyReplicas}
        - {name: Queued, type: integer, jsonPath: .status.queued}
        - {name: Revision, type: integer, jsonPath: .status.revision}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
      schema:
        openAPIV3Schema:
          type: object
          description: A flow that runs in its own pods.
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 47 && !self.metadata.name.contains('.')
              message: the name becomes part of the names of pods; expected at most 47 characters and no dot
          properties:
            spec:
              type: object
              x-kubernetes-validations:
                - rule: has(self.nodes) != has(self.flowFrom)
                  message: expected either nodes or flowFrom
                - rule: has(self.nodes) || !has(self.connections)
                  message: connections belong to nodes; the file of flowFrom has its own wires
              properties:
                nodes:
                  type: array
                  description: The nodes of the flow; `vgd nodes` lists the types.
                  items:
                    type: object
                    required: [type]
                    properties:
                      type: {type: string, minLength: 1, description: "Node type, such as `inject`."}
                      id: {type: string, description: "The ID that connections and other nodes refer to. Defaults to `config.id`, `config.name`, or the type and position (`debug-1`)."}
                      config:
                        type: object
                        description: The node's fields, as in a flow file.
                        x-kubernetes-preserve-unknown-fields: true
                connections:
                  type: array
                  description: >-
                    Wires: `{from: NODE, to: NODE, output: 0}`. Refer to a node by ID, name or position.
                  items:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                flowFrom:
                  type: object
                  description: >-
                    A flow file to use instead of `nodes`. Use it for flows over 256 KiB, where `kubectl
                    apply` needs `--server-side`.
                  x-kubernetes-validations:
                    - rule: "[has(self.configMapKeyRef), has(self.url), has(self.git)].exists_one(is_set, is_set)"
                      message: expected one of configMapKeyRef, url and git
                  properties:
                    configMapKeyRef:
                      type: object
                      description: A ConfigMap key. Changes are deployed immediately.
                      required: [name, key]
                      properties:
                        name: &name {type: string, maxLength: 253, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: The name of the object in this namespace.}
                        key: &key {type: string, minLength: 1, maxLength: 253, description: The key to select.}
                    url: &url {type: string, maxLength: 2048, pattern: "^https?://", description: An HTTP or HTTPS URL.}
                    git:
                      type: object
                      description: A file in a repository.
                      required: [repository, path]
                      properties:
                        repository: *url
                        ref: {type: string, maxLength: 255, default: HEAD, description: "Branch, tag or commit."}
                        path: {type: string, minLength: 1, maxLength: 1024, description: The path of the file in the repository.}
                    authorization:
                      type: object
                      description: Key of a Secret with the `Authorization` header for `url` or `git`.
                      required: [name, key]
                      properties: {name: *name, key: *key}
                    intervalSeconds: {type: integer, minimum: 5, default: 300, description: How often `url` or `git` is fetched.}
                environment:
                  type: object
                  description: Environment variables for the flow, available to `${NAME}` and `env.get`.
                  additionalProperties: {type: string}
                confirm:
                  type: array
                  description: "The harms that a deploy may do: `rejected` installs a flow or model that was rolled back earlier, `all-messages` lets a canary take all messages, and `discard-context` lets it discard its changes to a context."
                  items: {type: string, enum: [rejected, all-messages, discard-context]}
                public:
                  type: boolean
                  default: false
                  description: Let every pod that the network policy admits call the flow's *http in* nodes. A flow with such nodes needs this or `VGD_HTTP_NODE_AUTH` in the chart's `env`.
                secrets:
                  type: array
                  description: >-
                    Values from Secrets. They are passed directly to the pods, which are replaced when a value
                    changes.
                  maxItems: 200
                  items:
                    type: object
                    required: [secretKeyRef]
                    x-kubernetes-validations:
                      - rule: has(self.variable) != has(self.node) && has(self.node) == has(self.credential)
                        message: expected either variable, or node and credential
                    properties:
                      secretKeyRef:
                        type: object
                        description: A key of a Secret.
                        required: [name, key]
                        properties: {name: *name, key: *key}
                      variable: {type: string, minLength: 1, description: The flow variable that receives the value.}
                      node: {type: string, minLength: 1, description: The ID or name of the node that receives the value.}
                      credential: {type: string, minLength: 1, description: "The credential to set on that node, such as `password`."}
                replicas:
                  type: integer
                  description: >-
                    The number of pods, each running one replica. `kubectl scale` sets it. 0 stops the flow,
                    even with `autoscaling`.
                  minimum: 0
                  # the certificates of a flow's pods share a Secret, which holds 1 MiB
                  maximum: 500
                  default: 1
                autoscaling:
                  type: object
                  description: Lets the operator scale the number of pods, instead of using `replicas`.
                  required: [maxReplicas]
                  x-kubernetes-validations:
                    - rule: self.minReplicas <= self.maxReplicas
                      message: minReplicas is above maxReplicas
                  properties:
                    minReplicas: {type: integer, minimum: 1, maximum: 500, default: 1, description: The minimum number of pods.}
                    maxReplicas: {type: integer, minimum: 1, maximum: 500, description: The maximum number of pods.}
                    queuedPerReplica: {type: integer, minimum: 1, default: 500, description: The target number of queued messages per pod.}
                    latencyMilliseconds: {type: integer, minimum: 1, default: 250, description: Pods are added while the median pod takes longer than this to start handling a new request.}
                    calmSeconds: {type: integer, minimum: 0, default: 300, description: "The stabilization window before scaling down, in seconds."}
                placement:
                  type: object
                  description: Where the pods run.
                  properties:
                    nodeSelector: {type: object, additionalProperties: {type: string}, description: The node selector for the pods.}
                    tolerations: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}, description: The tolerations for the pods.}
                    affinity: {type: object, x-kubernetes-preserve-unknown-fields: true, description: The affinity for the pods.}
                    topologySpreadConstraints: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}, description: The topology spread constraints for the pods.}
                    whenAlone:
                      type: string
                      description: >-
                        The offline behavior. `anywhere` keeps running, and may run twice during a network
                        partition. `once` pauses.
                      enum: [anywhere, once]
                      default: anywhere
                rollout:
                  type: object
                  description: >-
                    The rollout strategy. A flow that was rolled back stays rolled back until it changes
                    again.
                  properties:
                    strategy: {type: string, enum: [at-once, judged, canary, ab], default: at-once, description: "`at-once`, `judged`, `canary` or `ab`, as in `vgd deploy`."}
                    durationSeconds: {type: integer, minimum: 1, description: How long the new revision is evaluated.}
                    shares: {type: array, maxItems: 20, items: {type: integer, minimum: 1, maximum: 99}, description: The percentage of messages that the new revision gets at each step.}
                    key: {type: string, description: A message property. Messages with the same value go to the same revision.}
                    accept: {type: array, maxItems: 3, items: {type: string, enum: [status, outputs, latency]}, description: "Intended changes: `status`, `outputs` or `latency`."}
                storage:
                  type: object
                  description: A persistent volume for each pod. Volumes are kept when the flow is scaled down or deleted.
                  x-kubernetes-validations:
                    - rule: self.mode != 'never' || !(has(self.size) || has(self.storageClass))
                      message: size and storageClass have no effect with mode never
                  properties:
                    mode: {type: string, enum: [auto, always, never], default: auto, description: "`auto` adds volumes if a built-in node stores data on disk. Use `always` if your own code or a community node does, and `never` for data that may be lost."}
                    size: {type: string, pattern: '^[0-9]+(\.[0-9]+)?[MGT]i?$', description: "The size of each volume, such as `5Gi`. Defaults to the chart's `worker.storage`."}
                    storageClass: {type: string, description: "Defaults to the chart's `worker.storageClass`."}
                image: {type: string, description: Overrides the chart's image. It must be built on that image.}
                resources: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Overrides the chart's resource requests and limits for each pod.}
            status:
              type: object
              properties:
                observedGeneration: {type: integer, format: int64}
                selector: {type: string, description: The label selector for the pods.}
                replicas: {type: integer, description: The current number of pods.}
                desiredReplicas: {type: integer, description: The desired number of pods.}
                readyReplicas: {type: integer, description: The number of pods that are running the flow.}
                revision: {type: integer, description: The latest revision on the server.}
                queued: {type: integer, description: "The number of queued messages, up to 15 s ago."}
                conditions:
                  type: array
                  description: "`Accepted`: the server has this flow. `Ready`: it runs on all pods."
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}
