paths:
  /pages:
    post:
      summary: Create a URL, valid for 12 hours, at which this server shows a flow's dashboard in a sandbox.
      operationId: openPage
      x-permission: deployments:run
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [path]
              additionalProperties: false
              properties:
                path: {type: string, description: "The page's path on the flows' port, such as `/dashboard`."}
                deployment: {type: string, description: The deployment name.}
                node: {type: string, description: "The ID of a node on the page, if the deployment has several partitions."}
                kernel: {type: object, description: "Instead of a deployment: the response of a run in a kernel to `run.http`."}
      responses:
        "200":
          description: The URL under this API. Anyone who has it can use the page.
          content:
            application/json:
              schema:
                type: object
                required: [address]
                additionalProperties: false
                properties:
                  address: {type: string}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /editor/{question}:
    parameters:
      - {name: question, in: path, required: true, schema: {enum: [picture, script, choices, secrets.copy, secrets.set]}, description: "Export the flow as SVG or Python, list a service's options for a field (also requires deployments:change), or store a node's secrets or copy them to its duplicates."}
    post:
      summary: Handle an editor request that needs no run. Stored secrets are never returned.
      operationId: askEditor
      x-permission: flows:change
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, description: The arguments by name.}}}
      responses:
        "200":
          description: The response.
          content:
            application/json:
              schema:
                type: object
                required: [value]
                additionalProperties: false
                properties:
                  value: {description: "SVG, a Python script, a list of choices, or null."}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /deployments:
    get:
      summary: List deployments.
      operationId: listDeployments
      x-permission: deployments:read
      responses:
        "200":
          description: By name.
          content:
            application/json:
              schema:
                type: object
                required: [deployments]
                additionalProperties: false
                properties:
                  deployments: {type: array, items: {$ref: "#/components/schemas/Deployment"}}
        "403": {$ref: "#/components/responses/Refused"}
  /deployments/{name}:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: Get a deployment.
      operationId: getDeployment
      x-permission: deployments:read
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    put:
      summary: Deploy a flow as a new revision and start it.
      description: Placement, environment, source and folder default to those of the previous revision.
      operationId: putDeployment
      x-permission: deployments:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [flow]
              additionalProperties: false
              properties:
                flow: {$ref: "#/components/schemas/Flow"}
                placement: {$ref: "#/components/schemas/Placement"}
                environment: {$ref: "#/components/schemas/Texts"}
                strict: {type: boolean, default: false, description: Do not start the flow if it has any problem. The current revision keeps running.}
                public: {type: boolean, description: "Its webhooks may be open to the network without a password. Unchanged if omitted."}
                kind: {enum: [nodes, flows, full], default: nodes, description: "What to restart: the modified nodes, also the nodes wired to them, or everything."}
                rollout: {$ref: "#/components/schemas/RolloutPlan"}
                device_environment: {$ref: "#/components/schemas/DeviceValues"}
                device_secrets: {$ref: "#/components/schemas/DeviceValues"}
                source: {type: string, description: "The flow file or notebook, relative to the server's root folder or absolute. It is updated when the server moves the file."}
                folder: {type: string, description: "The base folder for relative paths. Defaults to the source's folder. If the server does not have the source's folder or an absolute folder, the worker's working directory is used."}
                sandbox: {type: boolean, description: "Whether it runs in a sandbox. Unchanged if omitted. False is rejected if the sandbox is required, and from a guest. In a sandbox, a guest's source and folder are ignored."}
                grants: {$ref: "#/components/schemas/Grants"}
                confirm: {$ref: "#/components/schemas/Consents"}
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "201": {$ref: "#/components/responses/Deployment"}
        "409": {$ref: "#/components/responses/Refused"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Stop and delete a deployment, including its revisions and journal.
      operationId: deleteDeployment
      x-permission: deployments:change
      responses:
        "204": {description: Deleted.}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /sandbox/reach:
    post:
      summary: Check what a flow accesses, and what a sandbox would block.
      operationId: getReach
      x-permission: flows:read
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [flow]
              additionalProperties: false
              properties:
                flow: {$ref: "#/components/schemas/Flow"}
                source: {type: string, description: The same as when deploying.}
                folder: {type: string, description: The same as when deploying.}
                sandbox: {type: boolean, description: The same as when deploying.}
                grants: {$ref: "#/components/schemas/Grants"}
                place: {enum: [imported, jobs, deployments], default: imported}
      responses:
        "200":
          description: What the flow accesses. Nothing is stored or started.
          content: {application/json: {schema: {$ref: "#/components/schemas/Reach"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/reach:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Check what a flow would access if deployed under this name, which can be new.
      operationId: getDeploymentReach
      x-permission: deployments:read
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [flow]
              additionalProperties: false
              properties:
                flow: {$ref: "#/components/schemas/Flow"}
                source: {type: string, description: The same as when deploying.}
                folder: {type: string, description: The same as when deploying.}
                sandbox: {type: boolean, description: The same as when deploying.}
                grants: {$ref: "#/components/schemas/Grants"}
      responses:
        "200":
          description: What the flow accesses. Nothing is stored or started.
          content: {application/json: {schema: {$ref: "#/components/schemas/Reach"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/sandbox:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: Get the paths and hosts that a deployment can access.
      operationId: getDeploymentSandbox
      x-permission: deployments:read
      responses:
        "200": {$ref: "#/components/responses/Sandbox"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    patch:
      summary: Enable or disable a deployment's sandbox, or replace its grants. Not available to guests.
      description: A running deployment is restarted.
      operationId: changeDeploymentSandbox
      x-permission: deployments:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                enabled: {type: boolean, description: False is rejected if the sandbox is required.}
                grants: {$ref: "#/components/schemas/Grants"}
      responses:
        "200": {$ref: "#/components/responses/Sandbox"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/nodes:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: Get each node's partitions. The deployment's partitions give the workers.
      operationId: listNodes
      x-permission: deployments:read
      responses:
        "200":
          description: The partitions by node ID. Empty if the flow has a single partition.
          content:
            application/json:
              schema:
                type: object
                required: [nodes]
                additionalProperties: false
                properties:
                  nodes: {type: object, additionalProperties: {type: array, items: {type: string}}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/start:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Start a deployment.
      operationId: startDeployment
      x-permission: deployments:run
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/clear-context:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Stop a deployment, delete context keys in all its replicas, and start it.
      operationId: clearDeploymentContext
      x-permission: deployments:run
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [keys]
              additionalProperties: false
              properties:
                keys: {type: array, items: {type: string}, description: KEY or ID/KEY; all keys if empty.}
      responses:
        "200":
          description: The deleted keys.
          content:
            application/json:
              schema:
                type: object
                required: [deleted, warnings]
                properties:
                  deleted: {type: array, items: {type: string}}
                  warnings: {type: array, items: {type: string}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/stop:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Stop a deployment.
      operationId: stopDeployment
      x-permission: deployments:run
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/scale:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Scale a partition. The remaining replicas keep running.
      operationId: scaleDeployment
      x-permission: deployments:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [replicas]
              additionalProperties: false
              properties:
                replicas: {type: integer, minimum: 1, maximum: 1000}
                partition: {type: string, default: main}
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/move:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Move a replica to the best eligible worker. If there is none, it stays where it is.
      operationId: moveCopy
      x-permission: workers:change
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [replica]
              additionalProperties: false
              properties:
                replica: {type: integer, description: "The replica, as listed in the deployment."}
                partition: {type: string, default: main}
      responses:
        "200":
          description: The deployment.
          content: {application/json: {schema: {$ref: "#/components/schemas/Deployment"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/devices:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: List the devices of a deployment that runs on each device of a group.
      operationId: listGroupDevices
      x-permission: deployments:read
      responses:
        "200":
          description: The devices by name, including offline ones.
          content:
            application/json:
              schema:
                type: object
                required: [devices]
                properties:
                  devices: {type: array, items: {$ref: "#/components/schemas/GroupDevice"}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    patch:
      summary: Change the values of some devices in a new revision, or in both revisions of a rollout. Only those devices restart.
      operationId: setDeviceValues
      x-permission: deployments:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                environment: {$ref: "#/components/schemas/DeviceValues"}
                secrets: {$ref: "#/components/schemas/DeviceValues"}
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/devices/forget:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Remove an offline device from a deployment.
      operationId: forgetGroupDevice
      x-permission: deployments:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [device]
              properties:
                device: {type: string}
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/rollback:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Roll back to an earlier revision by deploying it as a new revision.
      operationId: rollbackDeployment
      x-permission: deployments:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [revision]
              additionalProperties: false
              properties:
                revision: {type: integer, minimum: 1}
                confirm: {$ref: "#/components/schemas/Consents"}
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "409": {$ref: "#/components/responses/Refused"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/rollout/finish:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Complete the active rollout and keep the new revision. This approves a paused canary.
      operationId: finishRollout
      x-permission: deployments:change
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/rollout/abort:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Abort the active rollout and roll back to the previous revision.
      operationId: abortRollout
      x-permission: deployments:change
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/history:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: >-
        Get metrics for each revision, with availability, MTTR, change failure rate and deployment frequency.
      operationId: getHistory
      x-permission: deployments:read
      parameters:
        - {name: days, in: query, schema: {type: number, default: 30, maximum: 400}, description: "The period that the metrics cover, in days."}
      responses:
        "200":
          description: The revisions, oldest first, and the metrics.
          content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /history:
    get:
      summary: Get the recent revisions and metrics of all deployments.
      operationId: getHistories
      x-permission: deployments:read
      parameters:
        - {name: days, in: query, schema: {type: number, default: 30, maximum: 400}, description: "The period that the metrics cover, in days."}
      responses:
        "200":
          description: The revisions, oldest first, and the metrics.
          content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/promotion/preview:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Preview what a promotion would change, and anything that blocks it.
      operationId: previewPromotion
      x-permission: deployments:promote
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [to]
              additionalProperties: false
              properties:
                to: {type: string, description: The stage name. Its deployment is named NAME.STAGE.}
                placement: {oneOf: [{$ref: "#/components/schemas/Placement"}, {type: "null"}], description: The stage's placement. Unchanged if omitted.}
                environment: {$ref: "#/components/schemas/Texts"}
      responses:
        "200":
          description: The differences. Variables and secrets are listed by name only.
          content:
            application/json:
              schema:
                type: object
                required: [source, revision, verdict, stage, target, target_revision, changes, values, secrets, placement, obstacles]
                properties:
                  source: {type: string}
                  revision: {type: integer}
                  verdict: {type: string}
                  stage: {type: string}
                  target: {type: string, description: Name of the stage's deployment.}
                  target_revision: {type: [integer, "null"], description: "The revision of the stage's deployment, or null before the first promotion."}
                  changes: {type: array, items: {type: string}}
                  values: {type: object, additionalProperties: {enum: [same, differs, only here, missing]}, description: By name.}
                  secrets: {type: object, additionalProperties: {type: array, items: {type: string}}, description: "The secret names, by node."}
                  placement:
                    type: object
                    required: [source, target]
                    properties:
                      source: {type: object}
                      target: {type: object}
                  obstacles: {type: array, items: {type: string}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/promotion:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Promote the latest revision to a stage, using that stage's variables, secrets and placement.
      description: Deploying to a stage's deployment, finishing its rollout and deleting it need this permission, too.
      operationId: promoteDeployment
      x-permission: deployments:promote
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [to]
              additionalProperties: false
              properties:
                to: {type: string, description: The stage name. Its deployment is named NAME.STAGE.}
                placement: {oneOf: [{$ref: "#/components/schemas/Placement"}, {type: "null"}], description: The stage's placement. Unchanged if omitted.}
                environment: {$ref: "#/components/schemas/Texts"}
                rollout: {$ref: "#/components/schemas/RolloutPlan"}
                revision: {type: [integer, "null"], description: Reject the request unless this is the latest revision.}
                confirm: {$ref: "#/components/schemas/Consents"}
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/revisions:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: List a deployment's revisions, oldest first, without their flows.
      operationId: listRevisions
      x-permission: deployments:read
      responses:
        "200":
          description: The revisions.
          content:
            application/json:
              schema:
                type: object
                required: [revisions]
                additionalProperties: false
                properties:
                  revisions: {type: array, items: {$ref: "#/components/schemas/Revision"}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/revisions/{revision}:
    parameters:
      - {$ref: "#/components/parameters/name"}
      - {name: revision, in: path, required: true, schema: {type: integer, minimum: 1}, description: The revision number.}
    get:
      summary: Get a revision with its flow, which includes secret names but not their values.
      operationId: getRevision
      x-permission: deployments:read
      responses:
        "200": {description: The revision., content: {application/json: {schema: {$ref: "#/components/schemas/Revision"}}}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/messages:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: List the most recent messages that reached debug nodes, oldest first.
      operationId: listMessages
      x-permission: deployments:read
      parameters:
        - {name: node, in: query, schema: {type: string}, description: The ID or name of a debug node.}
        - {name: exact, in: query, schema: {type: boolean}, description: Include the data needed to restore exact Python types.}
        - {$ref: "#/components/parameters/numbers"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/wait"}
      responses:
        "200":
          description: Messages with a higher sequence number. Empty if none arrived before the timeout.
          content:
            application/json:
              schema:
                type: object
                required: [messages, next]
                additionalProperties: false
                properties:
                  messages: {type: array, items: {$ref: "#/components/schemas/DebugMessage"}}
                  next: {type: integer, description: The value of `after` for the next request.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    post:
      summary: Send a message to a node. An empty message triggers an inject node.
      operationId: sendMessage
      x-permission: deployments:run
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [node]
              additionalProperties: false
              properties:
                node: {type: string, description: The node ID or name.}
                msg: {type: object}
                device: {type: string, description: "In a group, the only device to send it to. Defaults to all connected devices."}
      responses:
        "202":
          description: The message was delivered to the node.
          content:
            application/json:
              schema:
                type: object
                required: [node]
                additionalProperties: false
                properties:
                  node: {type: string, description: The node ID.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/questions:
    parameters:
      - {$ref: "#/components/parameters/name"}
      - {$ref: "#/components/parameters/numbers"}
    post:
      summary: Query a running node. The node's help lists the available queries.
      description: >-
        Without a node, the query goes to the deployment. `person.questions` lists the open questions,
        `person.answer` takes an `id` and an `answer`; `graph.threads` lists the threads of graphs, and
        `graph.history`, `graph.state`, `graph.retry`, `graph.go_on` and `graph.forget` take a `thread`, with
        a `checkpoint` for a state or to resume from. `calls.recent` and `calls.letters` list calls and dead
        letters; `calls.again` and `calls.drop` take `ids`.
      operationId: askNode
      x-permission: deployments:run
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [question]
              additionalProperties: false
              properties:
                node: {type: string, description: The node ID or name.}
                question: {type: string}
                args: {type: object, description: The arguments by name.}
      responses:
        "200":
          description: The response.
          content:
            application/json:
              schema:
                type: object
                required: [value]
                additionalProperties: false
                properties:
                  value: {description: The node's response.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/logs:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: List the most recent node and platform log lines, oldest first.
      operationId: listLogs
      x-permission: deployments:read
      parameters:
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/wait"}
      responses:
        "200":
          description: Lines with a higher sequence number. Empty if none arrived before the timeout.
          content:
            application/json:
              schema:
                type: object
                required: [logs, next]
                additionalProperties: false
                properties:
                  logs: {type: array, items: {$ref: "#/components/schemas/LogLine"}}
                  next: {type: integer, description: The value of `after` for the next request.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/status:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: Get a deployment with the counters and status of its nodes.
      operationId: getStatus
      x-permission: deployments:read
      responses:
        "200":
          description: The deployment. `nodes` is empty if it is not running.
          content:
            application/json:
              schema:
                allOf: [{$ref: "#/components/schemas/Deployment"}]
                required: [nodes]
                unevaluatedProperties: false
                properties:
                  nodes: {type: object, additionalProperties: {$ref: "#/components/schemas/NodeState"}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/stream:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: Open a WebSocket that streams state and live frames, and accepts commands.
      operationId: openStream
      x-permission: deployments:read
      parameters:
        - {$ref: "#/components/parameters/numbers"}
      x-frames-out: {$ref: "#/components/schemas/Frame"}
      x-frames-in: {oneOf: [{$ref: "#/components/schemas/Command"}, {$ref: "#/components/schemas/Ask"}]}
      responses:
        "101": {description: The WebSocket is open.}
        "400": {description: Unknown number format.}
        "403": {description: Not authenticated or not allowed.}
        "404": {description: No such deployment.}
  /workers:
    get:
      summary: List the workers that can host deployments. The first call starts the built-in cluster.
      operationId: listWorkers
      x-permission: workers:read
      responses:
        "200":
          description: The workers, by name.
          content:
            application/json:
              schema:
                type: object
                required: [scheduler, dashboard, problem, refused, outdated, workers]
                additionalProperties: false
                properties:
                  scheduler: {type: string, description: Address of the Dask scheduler; empty before it is known.}
                  dashboard: {type: string, description: "The URL of the Dask dashboard (`dashboard/status` under this API for the built-in cluster), or empty if there is none."}
                  problem: {type: string, description: "The reason that workers cannot be discovered, if any."}
                  outdated:
                    type: array
                    description: Workers of another release. They keep running their saved flows, and get no other work until they are upgraded.
                    items:
                      type: object
                      required: [name, address, labels, version, pid, connection, deployments, reason]
                      additionalProperties: false
                      properties:
                        name: {type: string}
                        address: {type: string}
                        labels: {type: object, additionalProperties: {type: string}}
                        version: {type: string}
                        pid: {type: integer}
                        connection: {type: string}
                        deployments: {type: array, items: {type: string}, description: The saved replicas that it keeps running.}
                        reason: {type: string, description: How to upgrade it.}
                  refused:
                    type: array
                    description: Workers that are connected but not used.
                    items:
                      type: object
                      required: [name, reason]
                      additionalProperties: false
                      properties:
                        name: {type: string}
                        reason: {type: string}
                  workers: {type: array, items: {$ref: "#/components/schemas/Worker"}}
        "403": {$ref: "#/components/responses/Refused"}
  /dashboard/{path}:
    parameters:
      - {name: path, in: path, required: true, schema: {type: string}, description: "A Dask dashboard page, such as `status`, or one of its resources."}
    get:
      summary: Proxy the built-in cluster's Dask dashboard, including its WebSockets.
      operationId: getDashboard
      x-permission: workers:read
      responses:
        "101": {description: The WebSocket is open.}
        "200": {description: The page or resource., content: {"*/*": {}}}
        "403": {description: Not authenticated or not allowed.}
        "503": {description: No dashboard is available. The response gives the reason.}
  /workers/{name}/drain:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Drain a worker by moving its deployments elsewhere and placing no new ones on it, or undo that.
      operationId: drainWorker
      x-permission: workers:change
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                "on": {type: boolean, default: true, description: False puts the worker back in service.}
      responses:
        "200":
          description: The worker.
          content: {application/json: {schema: {$ref: "#/components/schemas/Worker"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /worker-certificates:
    get:
      summary: Get the certificate authority, its revocation list, and the workers with a valid certificate.
      operationId: getWorkerCertificates
      x-permission: workers:read
      responses:
        "200":
          description: The certificate and revocation list are in PEM format.
          content:
            application/json:
              schema:
                type: object
                required: [authority, revoked, workers]
                additionalProperties: false
                properties:
                  authority: {type: string}
                  revoked: {type: string}
                  workers: {type: array, items: {type: string}}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
    post:
      summary: Sign worker certificate requests. The Kubernetes operator uses this for its pods.
      operationId: signWorkerCertificates
      x-permission: servers:change
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [requests]
              additionalProperties: false
              properties:
                requests: {type: object, minProperties: 1, maxProperties: 1000, additionalProperties: {type: string}, description: "PEM data, keyed by worker name."}
      responses:
        "201":
          description: "PEM data, keyed by worker name."
          content:
            application/json:
              schema:
                type: object
                required: [certificates]
                additionalProperties: false
                properties:
                  certificates: {$ref: "#/components/schemas/Texts"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /worker-certificates/revoke:
    post:
      summary: Revoke all certificates of the given workers.
      operationId: revokeWorkerCertificates
      x-permission: servers:change
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [workers]
              additionalProperties: false
              properties:
                workers: {type: array, minItems: 1, maxItems: 1000, items: {type: string}}
      responses:
        "200":
          description: The workers that had a valid certificate.
          content:
            application/json:
              schema:
                type: object
                required: [revoked]
                additionalProperties: false
                properties:
                  revoked: {type: array, items: {type: string}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
components:
  parameters:
    name: {name: name, in: path, required: true, schema: {type: string}, description: The deployment name.}
    after: {name: after, in: query, schema: {type: integer, minimum: 0}, description: Return only items with a higher sequence number.}
    numbers: {name: numbers, in: query, schema: {type: string, enum: ["null", marked], default: "null"}, description: 'The form of NaN and infinities in messages and table cells: null, or marked as `{"$vgd": "number", "text": "NaN"}`.'}
    wait: {name: wait_s, in: query, schema: {type: number, minimum: 0, maximum: 30}, description: The number of seconds to wait if there are no new items.}
  responses:
    Deployment:
      description: The deployment.
      content: {application/json: {schema: {$ref: "#/components/schemas/Deployment"}}}
    Sandbox:
      description: The sandbox access.
      content: {application/json: {schema: {$ref: "#/components/schemas/Sandbox"}}}
  schemas:
    Grants:
      type: object
      description: Access beyond the platform's policy. In a request it replaces the earlier grants.
      additionalProperties: false
      properties:
        read: {type: array, items: {type: string}, description: "Files and folders: absolute, or relative to ~ or the flow's folder. Wildcards are not supported."}
        write: {type: array, items: {type: string}, description: Files and folders to read and write.}
        hosts: {type: array, items: {type: string}, description: "host, host:port or *.example.org."}
        nodes: {type: array, items: {type: string}, description: "Node types that run without limits on their paths and hosts."}
    Sandbox:
      type: object
      required: [enabled, required, may_grant, grants, read, write, output, hosts, nodes, notes]
      additionalProperties: false
      properties:
        enabled: {type: boolean, description: "Whether the settings, the sandbox option or a sandbox node enable it. If false, the flow has all the access of its account and the lists are empty."}
        required: {type: boolean, description: The settings require it.}
        may_grant: {type: boolean, description: The settings let owners grant access.}
        grants: {$ref: "#/components/schemas/Grants"}
        read: {type: array, items: {type: string}, description: "The readable paths, relative to the server's root folder if they are inside it."}
        write: {type: array, items: {type: string}, description: The writable paths.}
        output: {type: [string, "null"], description: Its output folder.}
        hosts: {type: array, items: {type: string}, description: The allowed hosts.}
        nodes: {type: array, items: {type: string}, description: "Those of its node types that are allowed by name, and so are not limited."}
        notes: {type: array, items: {type: string}, description: Notes to display.}
    Reach:
      type: object
      required: [read, write, hosts, processes, undeclared, nodes, refused, sandbox]
      additionalProperties: false
      properties:
        read: {type: array, items: {type: string}, description: "Paths read by fields or code, as written. Messages can specify others."}
        write: {type: array, items: {type: string}, description: Paths written by fields or code.}
        hosts: {type: array, items: {type: string}, description: "Hosts used by fields or code, as host:port."}
        processes: {type: array, items: {type: string}, description: "Its node types that start programs, or run code in the flow's own process."}
        undeclared: {type: array, items: {type: string}, description: Its node types that do not declare what they access.}
        nodes:
          type: array
          description: The nodes that access external resources.
          items:
            type: object
            required: [node, type, name, kinds, read, write, hosts]
            additionalProperties: false
            properties:
              node: {type: string}
              type: {type: string}
              name: {type: string}
              label: {type: string, description: The node's label on the canvas.}
              kinds: {type: array, items: {enum: [files, network, processes]}}
              read: {type: array, items: {type: string}}
              write: {type: array, items: {type: string}}
              hosts: {type: array, items: {type: string}}
        refused:
          type: array
          items:
            type: object
            required: [node, type, name, kind, value, message, certain]
            additionalProperties: false
            properties:
              node: {type: string}
              type: {type: string}
              name: {type: string}
              label: {type: string, description: The node's label on the canvas.}
              kind: {enum: [read, write, host, node], description: The kind of grant that is missing.}
              value: {type: string, description: The value to grant. Empty if it comes only from messages.}
              message: {type: string}
              certain: {type: boolean, description: "True: the node will not start. False: its code mentions the path."}
        sandbox: {$ref: "#/components/schemas/Sandbox"}
        sandbox_node: {type: [object, "null"], description: "Only from /sandbox/reach: the entry to append to the flow so that it carries the policy; null without a sandbox, or if the flow has it."}
    Texts:
      type: object
      additionalProperties: {type: string}
    Placement:
      type: object
      description: >-
        A flow's worker requirements. Its tabs, groups and nodes can set their own (`vgd.placement`).
      additionalProperties: false
      properties:
        labels: {$ref: "#/components/schemas/Texts"}
        resources: {type: object, additionalProperties: {type: number, minimum: 0}}
        near: {type: string, description: "The ID of a node, group or tab that must run on the same worker."}
        apart: {type: string, description: "The ID of a node, group or tab that must run on a different worker."}
        replicas: {type: integer, minimum: 1, maximum: 1000}
        partition_key: {type: string, description: A message property. Messages with the same value go to the same replica.}
        each: {type: boolean, description: Run one instance on every worker that has the labels.}
        bring_packages: {type: boolean, description: Whether a worker installs missing npm packages.}
        when_alone:
          enum: [here, once, anywhere, "run here, always", "run once, wait for the lease", run wherever there is room, null]
          description: >-
            The offline behavior, in short or long form. Defaults to anywhere with replicas, here if only one
            machine has the labels and resources, and once otherwise.
    Condition:
      type: object
      description: A flow's health, which is displayed instead of state and reason.
      required: [state, reason, faults]
      additionalProperties: false
      properties:
        state:
          enum: [starting, running, busy, degraded, waiting, stopped, failed]
          description: >-
            The state, except that a running flow is degraded while a node is skipped or a source is failing,
            starting until every source has connected or failed, and busy while a long call blocks one of its
            workers.
        reason: {type: string}
        faults:
          type: array
          description: Up to 100 per replica.
          items:
            type: object
            required: [node, type, name, kind, cause, text]
            additionalProperties: false
            properties:
              node: {type: string}
              type: {type: string}
              name: {type: string}
              kind: {enum: [left-out, not-started, interrupted, starting]}
              cause: {type: string}
              text: {type: string, description: A description of the fault.}
    Partition:
      type: object
      description: A partition of a flow on its worker, or one replica of it.
      required: [name, replica, state, reason, worker, running, rate, queued]
      additionalProperties: false
      properties:
        name: {type: string}
        replica: {type: integer, minimum: 0}
        state: {enum: [starting, running, waiting, stopped, failed]}
        reason: {type: string}
        condition: {$ref: "#/components/schemas/Condition"}
        worker: {type: [string, "null"]}
        running: {type: [integer, "null"], description: The running revision.}
        rate: {type: number, description: Messages that its nodes handle per second.}
        device: {type: string, description: "The device, in a flow that runs on each device of a group."}
        queued: {type: integer, description: The number of queued messages.}
        questions: {type: integer, description: The questions that wait for a person. Omitted if there are none.}
        when_alone: {enum: [here, once, anywhere], description: The offline behavior. See Placement.}
    Deployment:
      type: object
      required: [name, revision, running, desired, state, reason, worker, labels, placement, owner, created, updated, problems, partitions]
      properties:
        name: {type: string}
        revision: {type: integer, minimum: 1}
        running: {type: [integer, "null"], minimum: 1, description: The revision that is running. It is an older one if the latest could not be deployed.}
        desired: {enum: [running, stopped]}
        state: {enum: [starting, running, waiting, stopped, failed]}
        reason: {type: string, description: "The reason for the state, or for being degraded. May be empty."}
        condition: {$ref: "#/components/schemas/Condition"}
        worker: {type: [string, "null"], description: "The worker's name, or a comma-separated list of names."}
        labels: {$ref: "#/components/schemas/Texts"}
        placement: {$ref: "#/components/schemas/Placement"}
        owner: {type: string}
        created: {type: number}
        updated: {type: number}
        source: {type: [string, "null"], description: "Its flow file or notebook, relative to the server's root folder if it is inside it."}
        folder: {type: [string, "null"], description: "The base folder for relative paths, or null for the worker's working directory."}
        sandbox: {$ref: "#/components/schemas/Sandbox"}
        folder_note: {type: string, description: Only in the response to a PUT that changes the folder. Gives the old and new folders.}
        warnings: {type: array, items: {type: string}, description: "Only in the response to a change that may not work as intended, such as one that makes connections share an MQTT client ID."}
        overview:
          type: object
          description: Only in the list of deployments. The health and its reason, as in `/operations`.
          required: [health, reason]
          properties:
            health: {enum: [failing, degraded, healthy, stopped]}
            reason: {type: string}
        healing:
          type: object
          properties:
            sentence: {type: string, description: "A summary of the latest open incident or of actions in the last hour, if any."}
            incidents: {type: integer, description: "Open incidents, except one whose dead letters were all resent or dropped."}
            set_aside: {type: integer}
            is_contained: {type: boolean, description: "True if the open incidents are only about messages that went to the dead-letter queue. Omitted otherwise."}
        problems: {type: array, items: {$ref: "#/components/schemas/Problem"}}
        partitions: {type: array, items: {$ref: "#/components/schemas/Partition"}}
        devices:
          type: object
          description: The number of devices in each state. Only for a flow that runs on each device of a group.
          required: [total, updated, running, starting, failing, offline, stopped]
          properties:
            updated: {type: integer, description: Connected devices that run the latest revision.}
            total: {type: integer}
            running: {type: integer}
            starting: {type: integer}
            failing: {type: integer}
            offline: {type: integer}
            stopped: {type: integer}
        urls:
          type: array
          description: The URLs of its webhooks, WebSockets and pages. Empty while it is stopped.
          items:
            type: object
            required: [node, name, kind, method, url]
            additionalProperties: false
            properties:
              node: {type: string, description: The node ID. Empty if only the worker knows the route.}
              name: {type: string, description: Name of the node.}
              kind: {enum: [http, websocket, chat, dashboard, report, form, offer, questions]}
              path: {type: string, description: "Only for a report, a form or the page of questions: the path in its node, as `POST /pages` takes it."}
              method: {type: string, description: Uppercase; empty for WebSockets and published tools.}
              url: {type: string, description: "May contain parameters, such as /orders/:id."}
        url_notes: {type: array, items: {type: string}, description: Explanations for URLs with a nondefault port or path.}
        outboxes:
          type: object
          description: The messages in outboxes that are stalled or no longer run, and why. Omitted if there are none.
          required: [messages, text]
          properties: {messages: {type: integer}, text: {type: string}}
        rollout: {oneOf: [{$ref: "#/components/schemas/Rollout"}, {type: "null"}]}
        held_models: {type: string, description: Says which model versions a rollback holds. Omitted if there are none.}
        verdict: {type: string, description: The outcome of the last change. Empty if it was not evaluated.}
        health:
          type: object
          description: Its health over the last ten minutes, according to its fitness nodes.
          required: [state, text, checks]
          properties:
            state: {enum: [healthy, unhealthy, unknown]}
            text: {type: string}
            checks: {type: array, items: {$ref: "#/components/schemas/FitnessCheck"}}
    DeviceValues:
      type: object
      description: Values to set, by device and variable. Null removes a variable, or all of a device. Others are unchanged.
      additionalProperties: {type: [object, "null"], additionalProperties: {type: [string, "null"]}}
    GroupDevice:
      type: object
      required: [name, state, reason, revision, environment, secrets]
      additionalProperties: false
      properties:
        name: {type: string}
        state: {enum: [running, starting, failing, offline, stopped, absent], description: An absent device has values but is not in the group.}
        reason: {type: string}
        revision: {type: [integer, "null"], description: The running revision. Null while the device is offline.}
        environment: {type: array, items: {type: string}, description: The names of its own variables.}
        secrets: {type: array, items: {type: string}, description: The names of its own secrets.}
    Consents:
      type: array
      description: The harms that the user accepts. Any other is refused with 409, and each of the error's problems then has its consent and its text.
      default: [replace, dead-letter]
      items: {enum: [replace, dead-letter, rejected, all-messages, discard-context]}
    RolloutPlan:
      description: "How a revision replaces the running one: a strategy name or an object. If omitted, waves for a group of devices, otherwise at-once."
      oneOf:
        - enum: [at-once, judged, canary, ab, waves]
        - type: object
          additionalProperties: false
          properties:
            strategy: {enum: [at-once, judged, canary, ab, waves], default: at-once}
            duration_s: {type: number, minimum: 0, maximum: 2592000, description: "Default: 120 judged, 300 canary, 3600 ab, 40 waves."}
            shares: {type: array, maxItems: 20, items: {type: integer, minimum: 1, maximum: 99}, description: Increasing percentages of the messages or devices.}
            max_failures: {type: integer, minimum: 0, default: 0, description: How many devices may fail in waves.}
            on_failure: {enum: [rollback, stop], default: rollback, description: What to do when a wave fails.}
            key: {type: string, description: "A message property. Messages with the same value go to the same revision, in order."}
            accept: {type: array, maxItems: 20, items: {enum: [status, outputs, latency]}, description: "Intended changes: HTTP status classes, the share of messages that reaches each end of the flow, latency."}
    Rollout:
      type: object
      required: [revision, base, strategy, phase, share, progress, text, note, checks]
      additionalProperties: false
      properties:
        revision: {type: integer}
        base: {type: integer, description: The previous revision.}
        strategy: {enum: [judged, canary, ab, waves]}
        phase: {enum: [starting, judging, waiting, handing over, updating, returning, over]}
        share: {type: integer, description: Percentage of the messages or devices that the new revision gets.}
        wave: {type: integer, description: The current wave. 0 before the first.}
        progress: {type: number, minimum: 0, maximum: 1}
        is_held: {type: boolean, description: The canary behaves differently and gets no messages until the rollout is finished or aborted.}
        text: {type: string}
        note: {type: string, description: "Why the flow is not split, or what splitting costs."}
        checks: {type: array, items: {$ref: "#/components/schemas/FitnessCheck"}}
    FitnessCheck:
      type: object
      required: [name, measure, verdict, old, new, unit, evidence, text]
      additionalProperties: false
      properties:
        name: {type: string}
        measure: {enum: [errors, latency, cpu, memory, cost, value, status, outputs]}
        verdict: {enum: [worse, better, passed, too little traffic, no data]}
        old: {type: [number, "null"]}
        new: {type: [number, "null"]}
        unit: {type: string}
        evidence: {type: number, description: The e-value.}
        text: {type: string}
    History:
      type: object
      required: [revisions, figures]
      additionalProperties: false
      properties:
        revisions:
          type: array
          items:
            type: object
            required: [flow, revision, created, owner, strategy, verdict, failed, text, ended, restores, stage, promoted_from, availability, healthy, checks]
            properties:
              flow: {type: string}
              revision: {type: integer}
              created: {type: number, description: Seconds since the epoch.}
              owner: {type: string}
              text: {type: string}
              ended: {type: [number, "null"], description: When the outcome was determined.}
              promoted_from: {type: string, description: "Deployment and revision, as in plant@3; empty when it was not promoted."}
              checks: {type: array, items: {$ref: "#/components/schemas/FitnessCheck"}}
              verdict: {enum: [not judged, judging, passed, too little traffic, accepted, aborted, rolled back, failed]}
              failed: {type: boolean, description: Whether it counts as a failed change.}
              restores: {type: [integer, "null"], description: The revision that this rollback restores.}
              availability: {type: [number, "null"], description: "The fraction of time during which every partition had a running replica, times the fraction of messages that did not fail."}
              healthy: {type: [number, "null"], description: The fraction of time during which no fitness limit was exceeded.}
        figures: {$ref: "#/components/schemas/HistoryFigures"}
        flows: {type: object, additionalProperties: {$ref: "#/components/schemas/HistoryFigures"}}
    HistoryFigures:
      type: object
      required: [days, deployments, deployments_per_day, failed, change_failure_rate, incidents, mttr_s, availability, healthy]
      additionalProperties: false
      properties:
        days: {type: number}
        deployments: {type: integer, description: "The number of revisions, excluding rollbacks."}
        deployments_per_day: {type: number}
        failed: {type: integer, description: The number of revisions that failed to run or were rolled back.}
        change_failure_rate: {type: [number, "null"]}
        incidents: {type: integer, description: The number of resolved outages and failed revisions.}
        mttr_s: {type: [number, "null"], description: "The mean time to recovery, in seconds."}
        availability: {type: [number, "null"], description: "The fraction of the time during which every partition had a running replica, times the fraction of messages that did not fail, in whole UTC days."}
        healthy: {type: [number, "null"], description: The fraction of that time during which no fitness limit was exceeded.}
    Revision:
      type: object
      required: [number, strict, labels, environment, owner, created, nodes]
      additionalProperties: false
      properties:
        number: {type: integer, minimum: 1}
        strict: {type: boolean}
        labels: {$ref: "#/components/schemas/Texts"}
        environment: {type: array, items: {type: string}, description: Names only; values may be secret.}
        owner: {type: string}
        created: {type: number}
        nodes: {type: integer}
        flow: {$ref: "#/components/schemas/Flow"}
    DebugMessage:
      type: object
      required: [seq, kind, node, name, msg, value, property, time]
      additionalProperties: false
      properties:
        seq: {type: integer}
        kind: {const: debug}
        device: {type: string, description: "The device, in a flow that runs on each device of a group."}
        node: {type: string}
        name: {type: string}
        msg: {type: object}
        exact: {type: object, description: "Properties of `msg` that JSON cannot represent, as encoded by `vgd_kernel.services.typed_json`."}
        value: {}
        labeled: {description: "`value` with the row labels of its tables as columns. Omitted if there are none."}
        property: {type: string}
        time: {type: number}
        cause: {type: string, description: The ID of a traced message.}
        trace: {type: string, description: The trace ID.}
    LogLine:
      type: object
      required: [seq, kind, level, node, text, msgid, time]
      additionalProperties: false
      properties:
        seq: {type: integer}
        kind: {const: log}
        device: {type: string, description: "The device, in a flow that runs on each device of a group."}
        level: {enum: [debug, info, warn, error]}
        node: {type: string}
        name: {type: string, description: The node's display name. Omitted if it is the same as the ID.}
        text: {type: string}
        msgid: {type: string}
        cause: {type: string, description: The ID of the message that the node was handling.}
        trace: {type: string, description: The trace ID of that message.}
        time: {type: number}
    NodeState:
      type: object
      required: [received, sent, errors, status]
      additionalProperties: false
      properties:
        received: {type: integer}
        sent: {type: array, items: {type: integer}}
        errors: {type: integer}
        status:
          type: [object, "null"]
          required: [fill, shape, text]
          properties:
            fill: {type: string}
            shape: {type: string}
            text: {type: string}
    Worker:
      type: object
      required: [name, address, labels, resources, version, pid, embedded, load, memory_bytes, latency_s, draining, deployments]
      additionalProperties: false
      properties:
        name: {type: string}
        address: {type: string}
        labels: {$ref: "#/components/schemas/Texts"}
        resources: {type: object, additionalProperties: {type: number}}
        version: {type: string}
        pid: {type: integer}
        embedded: {type: boolean, description: Started by this server.}
        reserved: {type: boolean, description: It runs only what requires one of its labels.}
        connection: {enum: [direct, dial-out, metered], description: "Whether the server connects to it, or it dials the server."}
        runs_dask_tasks: {type: boolean, description: False for a worker that only dials out.}
        load: {type: number, description: "The CPU usage of its process, in cores."}
        memory_bytes: {type: integer}
        latency_s: {type: number, description: The response time.}
        packages: {type: object, additionalProperties: {type: string}, description: "Versions of its npm packages of community nodes, by name."}
        busy: {type: string, description: "The reason that it is not responding although its process is running, if any."}
        undelivered: {type: integer, description: "The messages that wait on its disk, in outboxes and for other workers."}
        draining: {type: boolean, description: Whether its deployments are being moved elsewhere.}
        deployments: {type: array, items: {type: string}, description: "The replicas on this worker: NAME, NAME/PARTITION, NAME#REPLICA."}
    Frame:
      oneOf:
        - type: object
          required: [kind, nodes, events]
          properties:
            kind: {const: live}
            nodes: {type: object, additionalProperties: {$ref: "#/components/schemas/NodeState"}}
            events: {type: array, items: {type: object}}
            replay: {type: boolean, description: "Earlier events, for clients that have not seen them."}
        - type: object
          required: [kind, running, where, state, problems, message]
          properties:
            kind: {const: state}
            running: {type: boolean}
            where: {const: deployment}
            state: {enum: [starting, running, waiting, stopped, failed]}
            condition: {$ref: "#/components/schemas/Condition"}
            problems: {type: array, items: {$ref: "#/components/schemas/Problem"}}
            message: {type: string}
        - type: object
          required: [kind, level, message, reason]
          properties:
            kind: {const: notice}
            level: {const: error}
            message: {type: string}
            reason: {type: string}
        - type: object
          required: [kind, id]
          properties:
            kind: {const: answer}
            id: {type: string}
            value: {description: The response. Omitted on error.}
            error: {type: object, required: [reason, message]}
    Ask:
      type: object
      required: [kind, id, question, args]
      properties:
        kind: {const: ask}
        id: {type: string, description: Returned with the response.}
        question: {type: string, description: "Such as run.metrics; see vgd_kernel.services.inspection."}
        args: {type: object}
    Command:
      type: object
      required: [kind, command]
      properties:
        kind: {const: command}
        command: {enum: [run, stop, press, send, deploy]}
        node: {type: string}
        msg: {type: object}
