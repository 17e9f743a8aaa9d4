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
          description: A flow that runs on pods of its own.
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
                      id: {type: string, description: "How connections and other nodes name it; else `config.id`, `config.name`, or type and position (`debug-1`)."}
                      config:
                        type: object
                        description: Its fields, as in a flow file.
                        x-kubernetes-preserve-unknown-fields: true
                connections:
                  type: array
                  description: "Wires: `{from: NODE, to: NODE, output: 0}`. A node is named by id, name or position."
                  items:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                flowFrom:
                  type: object
                  description: A flow file in place of `nodes`. Use it above 256 KiB, where `kubectl apply` needs `--server-side`.
                  x-kubernetes-validations:
                    - rule: "[has(self.configMapKeyRef), has(self.url), has(self.git)].exists_one(is_set, is_set)"
                      message: expected one of configMapKeyRef, url and git
                  properties:
                    configMapKeyRef:
                      type: object
                      description: A key of a ConfigMap; a change of it is deployed at once.
                      required: [name, key]
                      properties:
                        name: &name {type: string, maxLength: 253, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: Of the object in this namespace.}
                        key: &key {type: string, minLength: 1, maxLength: 253, description: One of its keys.}
                    url: &url {type: string, maxLength: 2048, pattern: "^https?://", description: Its address by HTTP or HTTPS.}
                    git:
                      type: object
                      description: A file in a repository.
                      required: [repository, path]
                      properties:
                        repository: *url
                        ref: {type: string, maxLength: 255, default: HEAD, description: "Branch, tag or commit."}
                        path: {type: string, minLength: 1, maxLength: 1024, description: Of the file in the repository.}
                    authorization:
                      type: object
                      description: Key of a Secret with the `Authorization` header for `url` or `git`.
                      required: [name, key]
                      properties: {name: *name, key: *key}
                    intervalSeconds: {type: integer, minimum: 5, default: 300, description: How often `url` or `git` is fetched.}
                environment:
                  type: object
                  description: Variables of the flow, for `${NAME}` and `env.get`.
                  additionalProperties: {type: string}
                secrets:
                  type: array
                  description: Values from Secrets. They go straight to the pods, which are replaced when one changes.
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
                      variable: {type: string, minLength: 1, description: The variable of the flow that gets the value.}
                      node: {type: string, minLength: 1, description: Id or name of the node that gets it.}
                      credential: {type: string, minLength: 1, description: "Which credential of that node, such as `password`."}
                replicas:
                  type: integer
                  description: Pods, each with one copy of the flow; `kubectl scale` sets it. 0 stops the flow, also with `autoscaling`.
                  minimum: 0
                  # the certificates of a flow's pods share a Secret, which holds 1 MiB
                  maximum: 500
                  default: 1
                autoscaling:
                  type: object
                  description: Has the operator choose the number of pods, in place of `replicas`.
                  required: [maxReplicas]
                  x-kubernetes-validations:
                    - rule: self.minReplicas <= self.maxReplicas
                      message: minReplicas is above maxReplicas
                  properties:
                    minReplicas: {type: integer, minimum: 1, maximum: 500, default: 1, description: Fewest pods.}
                    maxReplicas: {type: integer, minimum: 1, maximum: 500, description: Most pods.}
                    queuedPerReplica: {type: integer, minimum: 1, default: 500, description: Waiting messages that are worth one pod.}
                    latencyMilliseconds: {type: integer, minimum: 1, default: 250, description: Pods are added while the median pod takes longer than this to get to a new request.}
                    calmSeconds: {type: integer, minimum: 0, default: 300, description: How long fewer pods must have been enough before some go.}
                placement:
                  type: object
                  description: Where the pods run.
                  properties:
                    nodeSelector: {type: object, additionalProperties: {type: string}, description: As of a pod.}
                    tolerations: &list {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}, description: As of a pod.}
                    affinity: {type: object, x-kubernetes-preserve-unknown-fields: true, description: As of a pod.}
                    topologySpreadConstraints: *list
                    whenAlone:
                      type: string
                      description: "While the server is away, `anywhere` goes on, and may run twice if the network is split; `once` pauses."
                      enum: [anywhere, once]
                      default: anywhere
                rollout:
                  type: object
                  description: How a changed flow takes over. One that was rolled back stays so until the flow changes.
                  properties:
                    strategy: {type: string, enum: [at-once, judged, canary, ab], default: at-once, description: "`at-once`, `judged`, `canary` or `ab`, as of `vgd deploy`."}
                    durationSeconds: {type: integer, minimum: 1, description: How long the new revision is judged.}
                    shares: {type: array, maxItems: 20, items: {type: integer, minimum: 1, maximum: 99}, description: "Percentages of the messages that it gets, step by step."}
                    key: {type: string, description: Property of `msg`; messages with one value of it go to one revision.}
                    accept: {type: array, maxItems: 3, items: {type: string, enum: [status, outputs, latency]}, description: "Intended changes: `status`, `outputs` or `latency`."}
                image: {type: string, description: Image of the pods in place of the chart's; one that is built on it.}
                resources: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "Requests and limits of each pod, in place of the chart's."}
            status:
              type: object
              properties:
                observedGeneration: {type: integer, format: int64}
                selector: {type: string, description: Label of its pods.}
                replicas: {type: integer, description: Pods that exist.}
                desiredReplicas: {type: integer, description: Pods that there are to be.}
                readyReplicas: {type: integer, description: Pods on which the flow runs.}
                revision: {type: integer, description: Newest revision on the server.}
                queued: {type: integer, description: Messages that wait; up to 15 s old.}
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
