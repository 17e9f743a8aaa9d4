# The core's routes. `python -m vgd_server.openapi` prints them with those of all features.
openapi: 3.1.0
info:
  title: VisualGridDev server extension
  version: "1"
  description: >-
    The REST API for the flows, deployments and jobs of a Jupyter server. Every request must be authenticated
    by the Jupyter server (with a cookie or `Authorization: token ...`) and authorized by its Authorizer for
    an action on the `vgd` resource: `read` to view, `write` to change files, or `execute` to change what
    runs. The user's roles must also grant the operation's `x-permission`. On a JupyterHub, add
    `?in_space=NAME` to a request to a user's server to address a group's space, or the space of a user who
    shares something. A duration in a request is a number in the unit that its field name gives, or a string
    such as `1h30m`, `1.5h` or `15min`. Responses always use the number.
servers:
  - url: /vgd/api
    description: Relative to the base URL of the Jupyter server.
security:
  - token: []
paths:
  /me:
    get:
      summary: Get the current user and their permissions.
      operationId: getMe
      x-permission: spaces:read
      responses:
        "200": {description: The user., content: {application/json: {schema: {$ref: "#/components/schemas/Me"}}}}
        "403": {$ref: "#/components/responses/Refused"}
  /spaces:
    get:
      summary: List the user's JupyterHub spaces, and the items shared with the user.
      operationId: listSpaces
      x-permission: spaces:read
      responses:
        "200": {description: Both lists are empty outside of a hub., content: {application/json: {schema: {$ref: "#/components/schemas/Spaces"}}}}
        "403": {$ref: "#/components/responses/Refused"}
  /guide:
    get:
      summary: Get the guide notebooks and their files.
      operationId: getGuide
      x-permission: flows:read
      responses:
        "200":
          description: The base64 content of each file, keyed by its path in the guide.
          content:
            application/json:
              schema:
                type: object
                required: [files]
                additionalProperties: false
                properties:
                  files: {type: object, additionalProperties: {type: string}}
        "403": {$ref: "#/components/responses/Refused"}
  /secrets:
    get:
      summary: List the names of each node's secrets. Values are never returned.
      operationId: listSecrets
      x-permission: secrets:read
      responses:
        "200":
          description: The names by node.
          content:
            application/json:
              schema:
                type: object
                required: [secrets]
                additionalProperties: false
                properties:
                  secrets:
                    type: array
                    items:
                      type: object
                      required: [node, names]
                      additionalProperties: false
                      properties:
                        node: {type: string}
                        names: {type: array, items: {type: string}}
        "403": {$ref: "#/components/responses/Refused"}
  /secrets/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}, description: The node ID.}
    put:
      summary: Store a node's secrets, encrypted. An empty string deletes a secret.
      operationId: setSecrets
      x-permission: secrets:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [values]
              additionalProperties: false
              properties:
                values: {type: object, minProperties: 1, additionalProperties: {type: string}}
      responses:
        "204": {description: Stored.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Delete all secrets of a node, for example after the node is deleted.
      operationId: deleteSecrets
      x-permission: secrets:change
      responses:
        "204": {description: Deleted.}
        "403": {$ref: "#/components/responses/Refused"}
  /palette:
    get:
      summary: List the installed node types.
      operationId: getPalette
      x-permission: flows:read
      parameters:
        - {name: folder, in: query, schema: {type: string}, description: The folder whose community nodes are included. Defaults to the root folder.}
      responses:
        "200":
          description: Every node type with its form.
          content:
            application/json:
              schema:
                type: object
                required: [types]
                additionalProperties: false
                properties:
                  types: {type: array, items: {$ref: "#/components/schemas/NodeType"}}
                  load_error: {type: string, description: "Which node types failed to load, and why. Absent if all loaded."}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /software:
    get:
      summary: Get the versions with which the server runs deployments and jobs.
      operationId: getSoftware
      x-permission: flows:read
      parameters:
        - {name: module, in: query, schema: {type: array, items: {type: string}}, description: The top-level Python modules to look up.}
        - {name: type, in: query, schema: {type: array, items: {type: string}}, description: The node types to look up.}
      responses:
        "200": {description: The versions., content: {application/json: {schema: {$ref: "#/components/schemas/Software"}}}}
        "403": {$ref: "#/components/responses/Refused"}
  /starters:
    get:
      summary: List the starter flows, in display order.
      operationId: listStarters
      x-permission: flows:read
      responses:
        "200":
          description: A card for each starter.
          content:
            application/json:
              schema:
                type: object
                required: [starters]
                additionalProperties: false
                properties:
                  starters:
                    type: array
                    items:
                      type: object
                      required: [name, title, summary, icon, panel, needs, install]
                      properties:
                        name: {type: string}
                        title: {type: string}
                        summary: {type: string}
                        icon: {type: string}
                        panel: {type: string, description: The panel that opens with the flow; empty for none.}
                        needs: {type: string, description: Requirements other than libraries.}
                        install: {type: string, description: The command that installs missing libraries.}
                      additionalProperties: {type: string}
                      description: >-
                        `needs` is a required model. `install` is the command that installs libraries missing
                        from this server.
        "403": {$ref: "#/components/responses/Refused"}
  /starters/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    get:
      summary: Get a starter flow and its data files, without writing anything.
      operationId: getStarter
      x-permission: flows:read
      responses:
        "200":
          description: The entries, and the file contents keyed by path relative to the flow's folder.
          content:
            application/json:
              schema:
                type: object
                required: [flow, files]
                additionalProperties: false
                properties:
                  flow: {type: array, items: {type: object}}
                  files: {type: object, additionalProperties: {type: string}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /flows:
    get:
      summary: List the flow files under the server's root folder.
      operationId: listFlows
      x-permission: flows:read
      responses:
        "200":
          description: The files, by path.
          content:
            application/json:
              schema:
                type: object
                required: [flows]
                additionalProperties: false
                properties:
                  flows: {type: array, items: {$ref: "#/components/schemas/FlowFile"}}
                  left_out:
                    type: integer
                    description: >-
                      Folders that were skipped because there are too many. Their flows can still be opened by
                      path. Omitted if there are none.
        "403": {$ref: "#/components/responses/Refused"}
  /flows/notebook:
    post:
      summary: Convert a flow to a notebook whose code builds it, without writing anything.
      operationId: flowAsNotebook
      x-permission: flows:read
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [flow, name]
              additionalProperties: false
              properties:
                flow: {$ref: "#/components/schemas/Flow"}
                name: {type: string, description: The flow's name in the code.}
                starter: {type: boolean, description: Turn its notes into Markdown cells and add a cell that runs it.}
      responses:
        "200":
          description: The notebook. Its metadata has the positions of the nodes.
          content:
            application/json:
              schema:
                type: object
                required: [notebook]
                additionalProperties: false
                properties:
                  notebook: {type: object}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /flows/check:
    post:
      summary: Validate a flow without starting it.
      description: For users who may edit flows and read files, this includes the columns that the table files below the root folder lack.
      operationId: checkFlow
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
                as_job: {type: boolean, description: Also report the nodes that the job sandbox blocks.}
                folder: {type: string, description: The folder whose community nodes are included. Defaults to the root folder.}
      responses:
        "200":
          description: The problems, if any.
          content:
            application/json:
              schema:
                type: object
                required: [problems]
                additionalProperties: false
                properties:
                  problems: {type: array, items: {$ref: "#/components/schemas/Problem"}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /flows/{path}:
    parameters:
      - {name: path, in: path, required: true, schema: {type: string}, description: May contain slashes.}
    get:
      summary: Get a flow file, without literal secrets.
      operationId: getFlow
      x-permission: flows:read
      parameters:
        - {name: file_id, in: query, schema: {type: boolean}, description: Include the ID of the file.}
      responses:
        "200": {description: The flow., content: {application/json: {schema: {$ref: "#/components/schemas/SavedFlow"}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    put:
      summary: Save a flow file, unless it has been modified in the meantime.
      description: Literal secrets are moved to the secret store. The response contains the flow as saved.
      operationId: putFlow
      x-permission: flows:change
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
                revision: {type: [string, "null"], description: The revision of the file being replaced.}
      responses:
        "200": {description: Replaced., content: {application/json: {schema: {$ref: "#/components/schemas/SavedFlow"}}}}
        "201": {description: Created., content: {application/json: {schema: {$ref: "#/components/schemas/SavedFlow"}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Delete a flow file.
      operationId: deleteFlow
      x-permission: flows:change
      responses:
        "204": {description: Deleted.}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /flow-revisions:
    get:
      summary: List the revisions of a flow file, newest first.
      operationId: listFlowRevisions
      x-permission: flows:read
      parameters: [{$ref: "#/components/parameters/file"}]
      responses:
        "200":
          description: The revisions, without their flows.
          content:
            application/json:
              schema:
                type: object
                required: [revisions]
                additionalProperties: false
                properties:
                  revisions: {type: array, items: {$ref: "#/components/schemas/FlowRevision"}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
    post:
      summary: Save a flow as a new revision of a file.
      operationId: commitFlow
      x-permission: flows:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [path, flow]
              additionalProperties: false
              properties:
                path: {type: string, minLength: 1}
                message: {type: string, maxLength: 2000}
                flow: {$ref: "#/components/schemas/Flow"}
      responses:
        "201": {description: Stored., content: {application/json: {schema: {$ref: "#/components/schemas/FlowRevision"}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /flow-revisions/move:
    post:
      summary: Move the revisions of a renamed file.
      operationId: moveFlowRevisions
      x-permission: flows:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [path, to]
              additionalProperties: false
              properties:
                path: {type: string, minLength: 1}
                to: {type: string, minLength: 1}
      responses:
        "204": {description: Moved.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /moves:
    post:
      summary: Update jobs, revisions, deployments and shares after a file or folder has moved.
      description: >-
        The server does this itself for renames through Jupyter's contents API. Call it after moving a file by
        other means. It does not move or modify any files. If `path` exists again, the request also needs
        `jobs:change` and `deployments:change`.
      operationId: followMove
      x-permission: flows:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [path, to]
              additionalProperties: false
              properties:
                path: {type: string, minLength: 1, description: "The old path, absolute or relative to the server's root folder."}
                to: {type: [string, "null"], minLength: 1, description: "The new path, or null if it was deleted, which revokes its shares."}
      responses:
        "200":
          description: Both paths relative to the server's folder; null for one outside it.
          content:
            application/json:
              schema:
                type: object
                required: [path, to]
                additionalProperties: false
                properties:
                  path: {type: [string, "null"]}
                  to: {type: [string, "null"]}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /flow-revisions/{number}:
    parameters:
      - {name: number, in: path, required: true, schema: {type: integer, minimum: 1}, description: The revision number.}
      - {$ref: "#/components/parameters/file"}
    get:
      summary: Get the flow at a revision.
      operationId: getFlowRevision
      x-permission: flows:read
      responses:
        "200":
          description: The flow.
          content:
            application/json:
              schema:
                type: object
                required: [flow]
                additionalProperties: false
                properties:
                  flow: {$ref: "#/components/schemas/Flow"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
components:
  securitySchemes:
    token: {type: apiKey, in: header, name: Authorization}
  parameters:
    file: {name: path, in: query, required: true, schema: {type: string}, description: "The file path, relative to the server's root folder."}
  responses:
    Refused:
      description: The request was rejected. The message gives the cause and what to do.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  schemas:
    Error:
      type: object
      required: [message, reason]
      additionalProperties: false
      properties:
        message: {type: string}
        reason: {type: string, description: The error type.}
        problems: {type: array, items: {type: object}, description: One object per invalid field or node.}
    Flow:
      type: array
      description: Node-RED flow JSON.
      items:
        type: object
        required: [id, type]
        properties:
          id: {type: string}
          type: {type: string}
    Problem:
      type: object
      required: [severity, node, type, field, seen, expected, action, text]
      properties:
        severity: {enum: [error, warning]}
        node: {type: string}
        type: {type: string}
        field: {type: string}
        seen: {type: string}
        expected: {type: string}
        action: {type: string}
        code: {type: string}
        name: {type: string}
        tab: {type: string}
        text: {type: string}
    Software:
      type: object
      required: [id, version, python, modules, types]
      additionalProperties: false
      properties:
        id: {type: string, description: The same for all processes of one installation and version.}
        version: {type: string, description: The version of VisualGridDev.}
        python: {type: string, description: The major and minor version of Python.}
        modules: {type: object, additionalProperties: {type: string}, description: The version of each requested module that is installed.}
        types: {type: array, items: {$ref: "#/components/schemas/NodeType"}, description: The requested node types that are installed.}
    Spaces:
      type: object
      required: [user, spaces, shared, reports]
      additionalProperties: false
      properties:
        user: {type: string}
        spaces:
          type: array
          items:
            type: object
            required: [name, permissions]
            additionalProperties: false
            properties:
              name: {type: string}
              permissions: {type: array, items: {type: string}}
        shared: {type: array, items: {$ref: "#/components/schemas/Share"}}
        reports: {type: string, description: Path on the hub's host; followed by `SPACE/JOB` it is the address of a report.}
    Share:
      type: object
      required: [id, space, kind, name, title, to, may, by, created]
      additionalProperties: false
      properties:
        id: {type: string}
        space: {type: string, description: The space that contains the item.}
        kind: {enum: [report, job, deployment, flow, page]}
        name: {type: string}
        title: {type: string, description: "For a job, its name when it was shared. Otherwise the same as `name`."}
        to: {type: string}
        may: {enum: [look, run, edit]}
        deployment: {type: string, description: "Only for a flow that was renamed after it was shared: the deployment that the share still opens."}
        is_confirmed: {type: boolean, description: The recipient sees released values and data that looks random.}
        by: {type: string}
        created: {type: number}
        permissions: {type: array, items: {type: string}, description: "The permissions that the share gives the recipient, limited by their role."}
    Me:
      type: object
      required: [username, name, permissions, space]
      additionalProperties: false
      properties:
        username: {type: string}
        name: {type: string}
        permissions:
          type: array
          description: Permission names, such as `jobs:run`. See `vgd_kernel/model/rights.py`.
          items: {type: string, pattern: "^[a-z]+:[a-z]+$"}
        space:
          type: string
          description: The JupyterHub space that handled the request. Empty on a user's own server.
    NodeType:
      type: object
      required: [type, category, label, color, icon, inputs, outputs, help, defaults, schema]
      properties:
        type: {type: string}
        category: {type: string}
        label: {type: string}
        color: {type: string}
        icon: {type: string}
        inputs: {enum: [0, 1]}
        outputs: {type: [integer, object]}
        help: {type: string}
        defaults: {type: object}
        schema: {type: object}
    FlowFile:
      type: object
      required: [path, name, modified]
      additionalProperties: false
      properties:
        path: {type: string}
        name: {type: string}
        modified: {type: number}
    SavedFlow:
      type: object
      required: [path, flow, revision]
      additionalProperties: false
      properties:
        path: {type: string}
        flow: {$ref: "#/components/schemas/Flow"}
        revision: {type: string}
        file_id: {type: string, description: Tells the file from another one that takes its name later.}
    FlowRevision:
      type: object
      required: [number, message, author, created, digest, nodes]
      additionalProperties: false
      properties:
        number: {type: integer, minimum: 1}
        message: {type: string}
        author: {type: string}
        created: {type: number, description: Seconds since the epoch.}
        digest: {type: string, description: A hash of the content.}
        nodes: {type: integer}
