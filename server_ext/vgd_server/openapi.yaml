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
  /audit:
    parameters:
      - {name: after, in: query, schema: {type: integer, minimum: 0, default: 0}, description: The sequence number of the last entry that you have.}
      - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 1000}, description: The maximum number of entries to return.}
    get:
      summary: List audit log entries, oldest first. Each entry includes the previous entry's hash.
      operationId: getAudit
      x-permission: audit:read
      responses:
        "200":
          description: The entries after the given sequence number.
          content:
            application/json:
              schema:
                type: object
                required: [entries]
                additionalProperties: false
                properties:
                  entries: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}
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
  /audit/changes:
    parameters:
      - {name: since, in: query, schema: {type: string}, description: "The start of a period (yesterday, last week, 3 days, 2026-12), or seconds since the epoch."}
      - {name: until, in: query, schema: {type: string}, description: "The end of a period, in the same format."}
      - {name: during, in: query, schema: {type: string}, description: "A period, in the same format."}
      - {name: who, in: query, schema: {type: string}, description: Filter by username.}
      - {name: thing, in: query, schema: {type: string}, description: Filter by a substring of the item's kind and name.}
      - {name: space, in: query, schema: {type: string}, description: Filter by space name.}
    get:
      summary: >-
        List changes with their before and after values. To cover all spaces of a hub, use this route, /audit,
        /usage and /limits under /services/vgd/hub/vgd/api.
      operationId: getChanges
      x-permission: audit:read
      responses:
        "200":
          description: The latest 10,000 matches, oldest first.
          content:
            application/json:
              schema:
                type: object
                required: [changes, more, broken]
                additionalProperties: false
                properties:
                  changes: {type: array, items: {$ref: "#/components/schemas/AuditChange"}}
                  more: {type: integer, description: Older matches that were omitted.}
                  broken: {type: [integer, "null"], description: The sequence number of the first entry in the log that was modified or follows a gap.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /usage:
    parameters:
      - {name: since, in: query, schema: {type: string}, description: "The start of a period (yesterday, last week, 3 days, 2026-12), or seconds since the epoch."}
      - {name: until, in: query, schema: {type: string}, description: "The end of a period, in the same format."}
      - {name: during, in: query, schema: {type: string}, description: "A period, in the same format."}
      - {name: fresh, in: query, schema: {type: boolean, default: true}, description: Take a new measurement for this request.}
    get:
      summary: >-
        Get current and past resource usage and limits for the server and each flow. The default period is 30
        days.
      operationId: getUsage
      x-permission: workers:read
      responses:
        "200": {description: The usage., content: {application/json: {schema: {$ref: "#/components/schemas/Usage"}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /limits:
    get:
      summary: Get the limits set on this server, and the hub's limits for this space.
      operationId: getLimits
      x-permission: workers:read
      responses:
        "200":
          description: Both sets of limits, keyed by name. The lower limit applies.
          content:
            application/json:
              schema:
                type: object
                required: [limits, of_hub]
                additionalProperties: {type: object, additionalProperties: {$ref: "#/components/schemas/Amounts"}}
        "403": {$ref: "#/components/responses/Refused"}
  /limits/{path}:
    parameters:
      - {name: path, in: path, required: true, schema: {type: string}, description: "A deployment or job, or * for the total. On a hub, a space or SPACE/FLOW, where * matches each one."}
    put:
      summary: Set limits. Null removes a limit, and omitted limits are unchanged.
      operationId: setLimits
      x-permission: workers:change
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, additionalProperties: {type: [number, string, "null"]}, description: "The same format as Amounts. Sizes can have a unit, such as 2GB."}
      responses:
        "200": {description: The updated limits., content: {application/json: {schema: {$ref: "#/components/schemas/Amounts"}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Remove all limits for a name.
      operationId: removeLimits
      x-permission: workers:change
      responses:
        "204": {description: The limits were removed.}
        "400": {$ref: "#/components/responses/Refused"}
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
      - {$ref: "#/components/parameters/id"}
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
  /spaces:
    get:
      summary: List the user's JupyterHub spaces, and the items shared with the user.
      operationId: listSpaces
      x-permission: spaces:read
      responses:
        "200": {description: Both lists are empty outside of a hub., content: {application/json: {schema: {$ref: "#/components/schemas/Spaces"}}}}
        "403": {$ref: "#/components/responses/Refused"}
  /shares:
    get:
      summary: List the items that this space shares with hub users and groups.
      operationId: listShares
      x-permission: spaces:read
      responses:
        "200":
          description: The shares, oldest first.
          content:
            application/json:
              schema:
                type: object
                required: [shares]
                additionalProperties: false
                properties:
                  shares: {type: array, items: {$ref: "#/components/schemas/Share"}}
        "403": {$ref: "#/components/responses/Refused"}
    post:
      summary: Share a report, job, deployment or flow, or change the recipient's access.
      description: >-
        You cannot grant a permission that you do not have, or one that the recipient's role does not allow.
        The recipient uses the regular routes in this space, and lists show them only the shared items.
      operationId: createShare
      x-permission: spaces:share
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [kind, name, to]
              additionalProperties: false
              properties:
                kind: {enum: [report, job, deployment, flow]}
                name: {type: string, description: "The job ID, deployment name or flow path."}
                to: {type: string, description: A username or @GROUP.}
                may: {enum: [look, run, edit], default: look}
      responses:
        "201": {description: The share., content: {application/json: {schema: {$ref: "#/components/schemas/Share"}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /shares/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}, description: The share ID.}
    delete:
      summary: Revoke a share and close the recipient's open streams.
      operationId: deleteShare
      x-permission: spaces:share
      responses:
        "204": {description: Revoked.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /files:
    parameters:
      - {name: folder, in: query, schema: {type: string}, description: "The path, relative to the space's folder."}
    get:
      summary: List a folder in a group's space.
      operationId: listFiles
      x-permission: flows:read
      responses:
        "200":
          description: Up to 1,000 entries, folders first.
          content:
            application/json:
              schema:
                type: object
                required: [files, left_out]
                additionalProperties: false
                properties:
                  files: {type: array, items: {$ref: "#/components/schemas/GroupFile"}}
                  left_out: {type: integer}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /files/{path}:
    parameters:
      - {name: path, in: path, required: true, schema: {type: string}, description: "The path, relative to the space's folder. Hidden files and vgd.toml are not allowed."}
    get:
      summary: Download a file of up to 25 MB from a group's space.
      operationId: getFile
      x-permission: flows:read
      responses:
        "200":
          description: The file.
          content:
            application/json:
              schema:
                type: object
                required: [path, content]
                additionalProperties: false
                properties:
                  path: {type: string}
                  content: {type: string, contentEncoding: base64}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    put:
      summary: Upload a file of up to 25 MB to a group's space, overwriting any existing file.
      operationId: putFile
      x-permission: jobs:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [content]
              additionalProperties: false
              properties:
                content: {type: string, contentEncoding: base64}
      responses:
        "200": {description: Saved., content: {application/json: {schema: {$ref: "#/components/schemas/GroupFile"}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Delete a file from a group's space.
      operationId: deleteFile
      x-permission: jobs:change
      responses:
        "204": {description: Deleted.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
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
  /packages/{question}:
    parameters:
      - {name: question, in: path, required: true, schema: {enum: [details, form, form-file, list, progress, search, add, add-editor, cancel, remove]}, description: Use GET for the first six and POST for the others.}
      - {name: space, in: query, schema: {type: string}, description: "If not empty, use the packages of the user's hub space, where deployments run."}
    get:
      summary: >-
        Get installed or npm community node packages, installation progress, or the files of their original
        forms.
      operationId: askPackages
      x-permission: palette:read
      parameters:
        - {name: text, in: query, schema: {type: string, maxLength: 200}, description: "For search: keywords, a node type or a package name."}
        - {name: packages, in: query, schema: {type: array, maxItems: 30, items: {type: string}}, description: "For details and form: NAME or NAME@VERSION."}
        - {name: path, in: query, schema: {type: string}, description: "For form-file: the path that the form requests."}
      responses:
        "200":
          description: >-
            `packages` with version, license, weekly downloads and requirements; for progress `state`, `text`,
            `installed` and `errors`.
          content: {application/json: {schema: {type: object}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
    post:
      summary: Start or cancel an installation from npm, or remove a package.
      operationId: changePackages
      x-permission: palette:change
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                packages: {type: array, maxItems: 30, items: {type: string}, description: "For add: NAME or NAME@VERSION."}
                scripts: {type: boolean, default: false, description: "For add: run install scripts."}
                name: {type: string, description: "For remove: the package name."}
      responses:
        "200":
          description: The installation state or, after remove, the installed packages.
          content: {application/json: {schema: {type: object}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /offers/{name}/{path}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}, description: The deployment name.}
      - {name: path, in: path, required: true, schema: {type: string}, description: "The offer's name and a subpath, such as `shipping/mcp`."}
    get:
      summary: Get a resource from a deployment's published tools, such as the agent card or OpenAPI document.
      operationId: readOffer
      x-permission: deployments:run
      responses:
        "200": {description: "The endpoint's response, which may be streamed. Other status codes are also passed through."}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
    post:
      summary: Call a deployment's published tools over MCP, A2A or HTTP, on whichever worker runs them.
      operationId: callOffer
      x-permission: deployments:run
      responses:
        "200": {description: "The endpoint's response, which may be streamed. Other status codes are also passed through."}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Delete a session, call or push notification address of a published endpoint.
      operationId: leaveOffer
      x-permission: deployments:run
      responses:
        "200": {description: "The endpoint's response, which may be streamed. Other status codes are also passed through."}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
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
  /canvases:
    get:
      summary: List the canvases that you have open in JupyterLab.
      operationId: listCanvases
      x-permission: flows:read
      responses:
        "200":
          description: The canvases.
          content:
            application/json:
              schema:
                type: object
                required: [canvases]
                additionalProperties: false
                properties:
                  canvases: {type: array, items: {type: object, required: [id, title], properties: {id: {type: string}, title: {type: string}}}}
        "403": {$ref: "#/components/responses/Refused"}
  /canvases/flow:
    get:
      summary: Get the flow on an open canvas, without secrets.
      operationId: getCanvasFlow
      x-permission: flows:read
      parameters:
        - {name: canvas, in: query, schema: {type: string}, description: The ID or title. Optional if only one canvas is open.}
      responses:
        "200":
          description: The flow with its pending proposal, and descriptions of its data.
          content:
            application/json:
              schema:
                type: object
                required: [nodes, selection, data, problems]
                additionalProperties: false
                properties:
                  nodes: {type: array, items: {type: object}}
                  selection: {type: array, items: {type: string}}
                  data: {type: array, items: {type: string}}
                  problems: {type: array, items: {type: string}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /canvases/edits:
    post:
      summary: Propose an edit on an open canvas, where a person accepts or rejects it.
      operationId: proposeCanvasEdit
      x-permission: flows:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                canvas: {type: string, description: The ID or title. Optional if only one canvas is open.}
                nodes: {type: array, items: {type: object}, description: Nodes to add or change.}
                remove: {type: array, items: {type: string}, description: IDs of nodes to remove.}
      responses:
        "200":
          description: The problems of the proposal.
          content:
            application/json:
              schema:
                type: object
                required: [problems]
                additionalProperties: false
                properties:
                  problems: {type: array, items: {type: string}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /canvases/link:
    get:
      summary: Open the WebSocket over which a JupyterLab page answers for its canvases.
      operationId: openCanvasLink
      x-permission: flows:read
      responses:
        "101": {description: The WebSocket is open.}
        "403": {description: Not authenticated or not allowed.}
  /flows/check:
    post:
      summary: Validate a flow without starting it.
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
                kind: {enum: [nodes, flows, full], default: nodes, description: "What to restart: the modified nodes, also the nodes wired to them, or everything."}
                rollout: {$ref: "#/components/schemas/RolloutPlan"}
                device_environment: {$ref: "#/components/schemas/DeviceValues"}
                device_secrets: {$ref: "#/components/schemas/DeviceValues"}
                source: {type: string, description: "The flow file or notebook, relative to the server's root folder or absolute. It is updated when the server moves the file."}
                folder: {type: string, description: "The base folder for relative paths. Defaults to the source's folder. If the server does not have the source's folder or an absolute folder, the worker's working directory is used."}
                sandbox: {type: boolean, description: "Whether it runs in a sandbox. Unchanged if omitted. False is rejected if the sandbox is required, and from a guest. In a sandbox, a guest's source and folder are ignored."}
                grants: {$ref: "#/components/schemas/Grants"}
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
      responses:
        "200": {$ref: "#/components/responses/Deployment"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/recordings:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: List a deployment's failed messages and a sample of the others, newest first.
      operationId: listMessageHistory
      x-permission: deployments:read
      responses:
        "200": {$ref: "#/components/responses/HistoryEntries"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/recordings/{entry}:
    parameters:
      - {$ref: "#/components/parameters/name"}
      - {$ref: "#/components/parameters/entry"}
    get:
      summary: Get the revision that handled a message, and what each node did with it.
      operationId: getMessageHistory
      x-permission: deployments:read
      responses:
        "200": {$ref: "#/components/responses/RunHistory"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/recordings/{entry}/{view}:
    parameters:
      - {$ref: "#/components/parameters/name"}
      - {$ref: "#/components/parameters/entry"}
      - {$ref: "#/components/parameters/view"}
    get:
      summary: >-
        Get a node's data for one message, the pins for debugging it, or a comparison with another message.
      operationId: getMessageHistoryView
      x-permission: deployments:read
      parameters:
        - {name: node, in: query, schema: {type: string}, description: "For messages and pins: the ID or name of a node. For pins, the default is the node that failed."}
        - {name: question, in: query, schema: {type: string, default: data.node}, description: "For data: data.node, data.table, data.rows, data.column, data.get, data.text, data.bundle or data.display."}
        - {name: args, in: query, schema: {type: string}, description: "For data: the query's arguments as a JSON object, including the node ID."}
        - {name: before, in: query, schema: {type: string}, description: "For comparison: the ID of the earlier message."}
      responses:
        "200": {$ref: "#/components/responses/HistoryView"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/set-aside:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: List the messages in the dead-letter queue, oldest first.
      operationId: listSetAside
      x-permission: deployments:read
      responses:
        "200":
          description: Up to 100 messages, plus up to 100 that crashed workers.
          content:
            application/json:
              schema:
                type: object
                required: [messages]
                additionalProperties: false
                properties:
                  messages: {type: array, items: {$ref: "#/components/schemas/SetAside"}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /deployments/{name}/set-aside/{message}:
    parameters:
      - {$ref: "#/components/parameters/name"}
      - {name: message, in: path, required: true, schema: {type: integer}, description: The message ID.}
    post:
      summary: Resend a message, optionally corrected, and remove it from the dead-letter queue.
      operationId: resendSetAside
      x-permission: deployments:run
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                msg: {type: [object, "null"], description: A replacement message to send instead.}
                node: {type: string, description: The ID or name of a different node to send it to.}
      responses:
        "200":
          description: The message was delivered to the node.
          content: {application/json: {schema: {type: object, required: [node], properties: {node: {type: string}}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Delete a message from the dead-letter queue.
      operationId: dropSetAside
      x-permission: deployments:run
      responses:
        "204": {description: Deleted.}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /healing:
    get:
      summary: Get incidents with their actions, remedy rules, forecasts and capacity.
      operationId: getHealing
      x-permission: deployments:read
      parameters:
        - {name: since, in: query, schema: {type: number}, description: "Exclude incidents that ended before this time, in seconds since the epoch."}
        - {name: flow, in: query, schema: {type: string}, description: Filter by deployment.}
      responses:
        "200":
          description: Incidents are newest first.
          content: {application/json: {schema: {$ref: "#/components/schemas/Healing"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /healing/actions:
    post:
      summary: Run a remedy now, optionally as a dry run. Worker remedies also require workers:change.
      operationId: heal
      x-permission: deployments:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [flow, remedy]
              additionalProperties: false
              properties:
                flow: {type: string}
                remedy: {$ref: "#/components/schemas/Remedy"}
                target: {type: string, maxLength: 2000, description: "The node, tab, replica, partition, worker or connection. Required if there are several."}
                dry_run: {type: boolean, default: false}
      responses:
        "200":
          description: The action. Its state is failed if it could not be applied.
          content: {application/json: {schema: {$ref: "#/components/schemas/HealingAction"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /healing/actions/{action}/apply:
    parameters:
      - {name: action, in: path, required: true, schema: {type: string}, description: The action ID.}
    post:
      summary: Apply a proposed, dry-run or planned action now.
      operationId: applyAction
      x-permission: deployments:change
      responses:
        "200":
          description: The action. Its state is failed if it could not be applied.
          content: {application/json: {schema: {$ref: "#/components/schemas/HealingAction"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /healing/actions/{action}/undo:
    parameters:
      - {name: action, in: path, required: true, schema: {type: string}, description: The action ID.}
    post:
      summary: Undo an action, or cancel a planned one. It is not repeated for a day.
      operationId: undoAction
      x-permission: deployments:change
      responses:
        "200":
          description: The action. Its state is failed if it could not be applied.
          content: {application/json: {schema: {$ref: "#/components/schemas/HealingAction"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /healing/rules:
    put:
      summary: "Set a remedy's policy: allow, dry run, disable or require confirmation."
      operationId: setHealingRule
      x-permission: deployments:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [mode]
              additionalProperties: false
              properties:
                flow: {type: string, default: "*"}
                remedy: {type: string, default: "*"}
                mode: {enum: [allow, ask, rehearse, forbid, default]}
      responses:
        "200":
          description: All rules.
          content:
            application/json:
              schema:
                type: object
                required: [rules]
                additionalProperties: false
                properties:
                  rules: {type: array, items: {$ref: "#/components/schemas/HealingRule"}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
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
  /metrics:
    get:
      summary: Get the latest snapshot of all metrics in the Prometheus text format.
      operationId: getMetrics
      x-permission: deployments:read
      responses:
        "200": {description: The samples., content: {text/plain: {}}}
        "403": {$ref: "#/components/responses/Refused"}
  /alerts:
    get:
      summary: List pending, firing and resolved alerts, and silences.
      operationId: listAlerts
      x-permission: deployments:read
      parameters:
        - {name: since, in: query, schema: {type: number}, description: Exclude alerts that were resolved before this time.}
      responses:
        "200":
          description: The alerts, newest first.
          content:
            application/json:
              schema:
                type: object
                required: [alerts, resolved, silences, problems]
                additionalProperties: false
                properties:
                  alerts: {type: array, items: {$ref: "#/components/schemas/Alert"}}
                  resolved: {type: array, items: {$ref: "#/components/schemas/Alert"}}
                  silences: {type: array, items: {$ref: "#/components/schemas/Silence"}}
                  problems: {type: array, items: {type: string}, description: "Rules that are not evaluated, and receivers that cannot be reached."}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /alerts/{id}/acknowledge:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}, description: The alert ID.}
    post:
      summary: Acknowledge an alert. Reminders stop, but a notification is still sent when it resolves.
      operationId: acknowledgeAlert
      x-permission: deployments:change
      responses:
        "200": {description: The alert., content: {application/json: {schema: {$ref: "#/components/schemas/Alert"}}}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /alert-rules:
    get:
      summary: List the alerting rules that the server evaluates.
      operationId: listAlertRules
      x-permission: deployments:read
      responses:
        "200":
          description: The built-in rules, followed by those from rule files.
          content:
            application/json:
              schema:
                type: object
                required: [rules]
                properties:
                  rules:
                    type: array
                    items:
                      type: object
                      required: [name, expr, for_s, severity, runbook, file]
                      additionalProperties: false
                      properties:
                        name: {type: string}
                        expr: {type: string}
                        for_s: {type: number}
                        severity: {type: string}
                        runbook: {type: string}
                        file: {type: string}
        "403": {$ref: "#/components/responses/Refused"}
  /silences:
    post:
      summary: Temporarily silence the alerts that have all of these labels.
      operationId: createSilence
      x-permission: deployments:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [matchers]
              additionalProperties: false
              properties:
                matchers: {type: object, minProperties: 1, additionalProperties: {type: string}, description: "Labels, such as `alertname` and `flow`."}
                duration_s: {type: number, default: 3600, description: At most a year.}
                comment: {type: string}
      responses:
        "201": {description: The silence., content: {application/json: {schema: {$ref: "#/components/schemas/Silence"}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /silences/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}, description: The silence ID.}
    delete:
      summary: End a silence.
      operationId: deleteSilence
      x-permission: deployments:change
      responses:
        "204": {description: The silence has ended.}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /operations:
    get:
      summary: Get the current or past health and metrics of every flow, least healthy first.
      operationId: getOperations
      x-permission: deployments:read
      parameters:
        - {name: at, in: query, description: Seconds since the epoch. Defaults to now., schema: {type: number}}
      responses:
        "200":
          description: The overview.
          content:
            application/json:
              schema:
                type: object
                required: [time, is_live, counts, total, flows, problems]
                additionalProperties: false
                properties:
                  time: {type: number}
                  is_live: {type: boolean}
                  counts: {type: object, additionalProperties: {type: integer}, description: Flows by health.}
                  total: {$ref: "#/components/schemas/FlowLevels"}
                  flows:
                    type: array
                    items:
                      type: object
                      allOf: [{$ref: "#/components/schemas/FlowLevels"}]
                      required: [name, health, reason]
                      properties:
                        name: {type: string}
                        health: {enum: [failing, degraded, healthy, stopped]}
                        label: {type: string, description: "A display label: the condition's state or, for a running flow, healthy, running with warnings, or running with errors."}
                        reason: {type: string, description: A human-readable reason. May be empty.}
                  problems: {type: array, items: {type: string}, description: Problems that prevent metrics from being recorded or exported.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /series:
    get:
      summary: Get up to 500 time series or, without a name, the available names.
      operationId: listSeries
      x-permission: deployments:read
      parameters:
        - {name: name, in: query, schema: {type: array, maxItems: 20, items: {type: string}}}
        - {name: flow, in: query, description: An empty value selects the total for all flows., schema: {type: array, maxItems: 50, items: {type: string}}}
        - {name: worker, in: query, schema: {type: array, maxItems: 50, items: {type: string}}}
        - {name: end, in: query, description: Seconds since the epoch. Defaults to now., schema: {type: number}}
        - {name: span, in: query, description: Seconds before the end., schema: {type: number, default: 3600}}
        - {name: points, in: query, description: The approximate maximum number of points., schema: {type: integer, default: 360, maximum: 2000}}
        - {name: statistic, in: query, schema: {enum: [mean, min, max], default: mean}}
      responses:
        "200":
          description: The series. Each time is the start of its step, and gaps are omitted.
          content:
            application/json:
              schema:
                type: object
                required: [start, end, step, series, names]
                additionalProperties: false
                properties:
                  start: {type: number}
                  end: {type: number}
                  step: {type: number}
                  names: {type: array, items: {type: string}}
                  series:
                    type: array
                    items:
                      type: object
                      required: [name, labels, times, values]
                      properties:
                        name: {type: string}
                        labels: {type: object, additionalProperties: {type: string}}
                        times: {type: array, items: {type: number}}
                        values: {type: array, items: {type: number}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /plotly.js:
    get:
      summary: Get the charting library for the Operations panel.
      operationId: getPlotly
      x-permission: deployments:read
      responses:
        "200":
          description: The script.
          content: {text/javascript: {schema: {type: string}}}
        "403": {$ref: "#/components/responses/Refused"}
  /mesh:
    get:
      summary: >-
        Get the machines, their links and what runs on them. The first call starts the built-in cluster.
      operationId: getMesh
      x-permission: workers:read
      parameters:
        - {name: at, in: query, schema: {type: number}, description: "A time within the last day, in seconds since the epoch. Selects the last snapshot up to that time. Defaults to now."}
      responses:
        "200":
          description: The snapshot.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Mesh"}
        "400": {$ref: "#/components/responses/Refused"}
  /mesh/history:
    get:
      summary: List the changes in the mesh over the last day.
      operationId: getMeshHistory
      x-permission: workers:read
      responses:
        "200":
          description: At most 1,000 changes, newest first.
          content:
            application/json:
              schema:
                type: object
                required: [since, events]
                additionalProperties: false
                properties:
                  since: {type: [number, "null"], description: The time of the oldest snapshot.}
                  events:
                    type: array
                    items:
                      type: object
                      required: [time, level, text]
                      additionalProperties: false
                      properties:
                        time: {type: number}
                        level: {enum: [info, warning]}
                        text: {type: string}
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
                required: [scheduler, dashboard, problem, refused, workers]
                additionalProperties: false
                properties:
                  scheduler: {type: string, description: Address of the Dask scheduler; empty before it is known.}
                  dashboard: {type: string, description: "The URL of the Dask dashboard (`dashboard/status` under this API for the built-in cluster), or empty if there is none."}
                  problem: {type: string, description: "The reason that workers cannot be discovered, if any."}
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
                on: {type: boolean, default: true, description: False puts the worker back in service.}
      responses:
        "200":
          description: The worker.
          content: {application/json: {schema: {$ref: "#/components/schemas/Worker"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /devices:
    get:
      summary: List all devices, including those that are offline.
      operationId: listDevices
      x-permission: workers:read
      responses:
        "200":
          description: The devices, by name.
          content: {application/json: {schema: {type: object, required: [devices], properties: {devices: {type: array, items: {$ref: "#/components/schemas/Device"}}}}}}
        "403": {$ref: "#/components/responses/Refused"}
  /devices/{name}:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: Get a device.
      operationId: getDevice
      x-permission: workers:read
      responses:
        "200":
          description: The device.
          content: {application/json: {schema: {$ref: "#/components/schemas/Device"}}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    patch:
      summary: Change a device's labels, even while it is offline. Its flows follow.
      operationId: labelDevice
      x-permission: workers:change
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                labels: {type: object, additionalProperties: {type: [string, "null"]}, description: Null removes a label.}
                reset: {type: array, items: {type: string}, description: Keys for which the device's own value applies again.}
      responses:
        "200":
          description: The device.
          content: {application/json: {schema: {$ref: "#/components/schemas/Device"}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Revoke a device's certificate, and remove it from the list and from all groups.
      operationId: removeDevice
      x-permission: servers:change
      parameters:
        - {name: force, in: query, schema: {type: boolean, default: false}, description: Remove it even if it is online.}
      responses:
        "200":
          description: A device that was not revoked can reconnect.
          content: {application/json: {schema: {type: object, required: [name, revoked], properties: {name: {type: string}, revoked: {type: boolean}}}}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /devices/{name}/log:
    parameters:
      - {$ref: "#/components/parameters/name"}
    get:
      summary: Get the recent output of a device's worker.
      operationId: getDeviceLog
      x-permission: deployments:read
      parameters:
        - {name: lines, in: query, schema: {type: integer, default: 200, maximum: 2000}, description: The number of lines.}
      responses:
        "200":
          description: The newest line is last. Secrets are redacted.
          content: {application/json: {schema: {type: object, required: [lines], properties: {lines: {type: array, items: {type: string}}}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /devices/{name}/restart:
    parameters:
      - {$ref: "#/components/parameters/name"}
    post:
      summary: Drain and restart a device's worker.
      operationId: restartDevice
      x-permission: workers:change
      responses:
        "202":
          description: The device has accepted the request.
          content: {application/json: {schema: {$ref: "#/components/schemas/Device"}}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /devices/{name}/clones:
    parameters:
      - {$ref: "#/components/parameters/name"}
    delete:
      summary: Clear a device's clone reports, and accept its current or next hardware.
      operationId: forgetDeviceClones
      x-permission: servers:change
      responses:
        "200":
          description: The device.
          content: {application/json: {schema: {$ref: "#/components/schemas/Device"}}}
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
  /upgrades:
    get:
      summary: List the latest upgrades of workers, newest first.
      operationId: listUpgrades
      x-permission: workers:read
      responses:
        "200":
          description: The upgrades.
          content:
            application/json:
              schema:
                type: object
                required: [upgrades]
                additionalProperties: false
                properties:
                  upgrades: {type: array, items: {$ref: "#/components/schemas/Upgrade"}}
        "403": {$ref: "#/components/responses/Refused"}
    post:
      summary: Upgrade devices in waves. Pass either version or wheel, and one of devices, labels and all.
      operationId: startUpgrade
      x-permission: servers:change
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                version: {type: string, description: An exact version on the server's package index.}
                wheel:
                  type: object
                  required: [name, content]
                  additionalProperties: false
                  properties:
                    name: {type: string, description: The file name.}
                    content: {type: string, description: The file in Base64.}
                devices: {type: array, items: {type: string}}
                labels: {type: object, additionalProperties: {type: string}}
                all: {type: boolean}
                shares: {type: array, items: {type: integer, minimum: 1, maximum: 100}, default: [1, 10, 50], description: Percentage of devices after each wave.}
                max_failures: {type: integer, minimum: 0, default: 0}
                timeout_s: {type: number, minimum: 10, maximum: 86400, default: 300, description: Time for the new version to connect and start its flows.}
                soak_s: {type: number, minimum: 0, maximum: 86400, default: 30, description: How long it must then stay healthy.}
      responses:
        "201":
          description: The upgrade has started.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Upgrade"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /upgrades/{id}:
    parameters:
      - {name: id, in: path, required: true, description: "An ID, or `latest`.", schema: {type: string}}
    get:
      summary: Get the progress of an upgrade.
      operationId: getUpgrade
      x-permission: workers:read
      responses:
        "200":
          description: The upgrade.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Upgrade"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /upgrades/{id}/cancel:
    parameters:
      - {name: id, in: path, required: true, description: "An ID, or `latest`.", schema: {type: string}}
    post:
      summary: Stop an upgrade. Devices that are being verified roll back.
      operationId: cancelUpgrade
      x-permission: servers:change
      responses:
        "200":
          description: The upgrade, which is running until those devices are back.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Upgrade"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /servers:
    get:
      summary: List the servers that share state, as seen by this one. Empty for a standalone server.
      operationId: listServers
      x-permission: servers:read
      responses:
        "200":
          description: The servers.
          content:
            application/json:
              schema:
                type: object
                required: [servers, problem]
                additionalProperties: false
                properties:
                  problem: {type: string, description: "The reason that changes are blocked, if they are."}
                  servers:
                    type: array
                    items:
                      type: object
                      required: [name, address, host, role, version, applied, behind, problem]
                      additionalProperties: false
                      properties:
                        name: {type: string}
                        address: {type: string}
                        host: {type: string}
                        role: {enum: [leader, follower, away]}
                        is_own: {type: boolean, description: Whether this is the responding server.}
                        version: {type: string}
                        applied: {type: integer, description: "The last change that it applied, or -1 for none."}
                        behind: {type: integer, description: Changes that it has yet to apply.}
                        problem: {type: string}
        "403": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Remove all other servers and continue as a standalone server with all the state.
      operationId: dissolveServers
      x-permission: servers:change
      parameters:
        - name: force
          in: query
          description: Proceed without a quorum. The latest changes may be lost.
          schema: {type: boolean, default: false}
      responses:
        "204": {description: This is the only server.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /servers/{name}:
    parameters:
      - {$ref: "#/components/parameters/name"}
    delete:
      summary: Remove another server, whether or not it runs.
      operationId: removeServer
      x-permission: servers:change
      responses:
        "204": {description: Removed.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /server-tokens:
    post:
      summary: Create a join token for one server. The first token starts etcd on this server.
      operationId: inviteServer
      x-permission: servers:change
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                hours: {type: number, exclusiveMinimum: 0, maximum: 720, default: 1}
      responses:
        "201":
          description: The argument for `vgd serve --join`.
          content:
            application/json:
              schema:
                type: object
                required: [token]
                additionalProperties: false
                properties:
                  token: {type: string}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /jobs:
    get:
      summary: List jobs, oldest first.
      operationId: listJobs
      x-permission: jobs:read
      responses:
        "200":
          description: The jobs.
          content:
            application/json:
              schema:
                type: object
                required: [jobs]
                additionalProperties: false
                properties:
                  jobs: {type: array, items: {$ref: "#/components/schemas/Job"}}
        "403": {$ref: "#/components/responses/Refused"}
    post:
      summary: Create a job. Without a trigger, it runs only on demand.
      operationId: createJob
      x-permission: jobs:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              allOf:
                - {$ref: "#/components/schemas/JobFields"}
                - {required: [target]}
      responses:
        "201": {$ref: "#/components/responses/Job"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /jobs/check:
    post:
      summary: Validate a draft job and preview its schedule, without saving it.
      operationId: checkJob
      x-permission: jobs:read
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, description: "The job's fields, which may be invalid."}}}
      responses:
        "200":
          description: The validation results for a form.
          content:
            application/json:
              schema:
                type: object
                required: [problems, when, next, defaults]
                additionalProperties: false
                properties:
                  problems:
                    type: array
                    items: {type: object, required: [field, text], properties: {field: {type: string}, text: {type: string}}}
                  warnings: {type: array, items: {type: string}, description: Likely mistakes that are still accepted.}
                  when: {type: string, description: A human-readable schedule.}
                  next: {type: array, items: {type: number}, description: "The next run times, in seconds since the epoch."}
                  defaults: {$ref: "#/components/schemas/JobFields"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /jobs/form:
    get:
      summary: Get the parameters that a notebook or flow accepts.
      operationId: getJobForm
      x-permission: jobs:read
      parameters:
        - {name: target, in: query, required: true, schema: {type: string}, description: "The notebook or flow, relative to the server's root folder."}
      responses:
        "200":
          description: The parameters.
          content:
            application/json:
              schema:
                type: object
                required: [target, kind, parameters]
                additionalProperties: false
                properties:
                  target: {type: string}
                  kind: {enum: [notebook, flow]}
                  parameters:
                    type: [array, "null"]
                    description: Null if it accepts any parameters.
                    items:
                      type: object
                      required: [name, default, kind, help]
                      properties:
                        name: {type: string}
                        default: {description: The default value.}
                        kind: {enum: [bool, int, float, str, list, dict, ""]}
                        help: {type: string, description: A description. May be empty.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /jobs/{id}:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: Get a job.
      operationId: getJob
      x-permission: jobs:read
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    patch:
      summary: Update a job. Omitted fields are unchanged.
      operationId: changeJob
      x-permission: jobs:change
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/JobFields"}}}
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Cancel a job's active runs and delete the job. Executed notebooks are kept.
      operationId: deleteJob
      x-permission: jobs:change
      responses:
        "204": {description: Deleted.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/report:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {name: run, in: query, schema: {type: string}, description: The ID of a finished run. Defaults to the latest successful run.}
      - {name: format, in: query, schema: {enum: [page, html, pdf, link], default: page}, description: "Return a page to view, the report as a file, or its shareable URL."}
      - {name: file, in: query, schema: {type: string}, description: "A table, page or image in the run's folder to return instead of the report."}
    get:
      summary: Get a job's report.
      description: >-
        The report is the page from a report node, or else the executed notebook without its code, or else the
        run's results. With the `page` format, errors are also returned as pages.
      operationId: getReport
      x-permission: jobs:read
      responses:
        "200":
          description: The report or its URL.
          content:
            text/html: {schema: {type: string}}
            application/pdf: {}
            application/json:
              schema:
                type: object
                required: [url]
                additionalProperties: false
                properties:
                  url: {type: string}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/sandbox:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: Get the paths and hosts that a job can access.
      operationId: getJobSandbox
      x-permission: jobs:read
      responses:
        "200": {$ref: "#/components/responses/Sandbox"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    patch:
      summary: Enable or disable a job's sandbox, or replace its grants. Not available to guests.
      description: This applies to future runs. Notebook jobs are not sandboxed.
      operationId: changeJobSandbox
      x-permission: jobs:change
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
  /jobs/{id}/pause:
    parameters:
      - {$ref: "#/components/parameters/id"}
    post:
      summary: Pause a job. It can still be run manually.
      operationId: pauseJob
      x-permission: jobs:run
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/approval:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: Get the changes to a job's code since it was approved.
      operationId: reviewJob
      x-permission: jobs:change
      responses:
        "200":
          description: The changes.
          content:
            application/json:
              schema:
                type: object
                required: [files, diff, digest, approved_by, approved_at]
                additionalProperties: false
                properties:
                  files: {type: array, items: {type: string}, description: The files that differ.}
                  diff: {type: string, description: "Unified diff of the job's notebook or flow."}
                  digest: {type: string, description: Identifies the files as they are now.}
                  approved_by: {type: string}
                  approved_at: {type: [number, "null"], description: Null if the job always runs the current file.}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    post:
      summary: Approve a job's current files.
      operationId: approveJob
      x-permission: jobs:change
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                digest: {type: string, description: The digest from the review. The request is rejected if the files have changed since.}
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/resume:
    parameters:
      - {$ref: "#/components/parameters/id"}
    post:
      summary: Resume a paused job.
      operationId: resumeJob
      x-permission: jobs:run
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/backfills:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: List a job's backfills with their progress, newest first.
      operationId: listBackfills
      x-permission: jobs:read
      responses:
        "200":
          description: The backfills.
          content:
            application/json:
              schema:
                type: object
                required: [backfills]
                properties:
                  backfills: {type: array, items: {$ref: "#/components/schemas/Backfill"}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    post:
      summary: Backfill a job for up to 1,000 due times in a past range.
      operationId: backfillJob
      x-permission: jobs:run
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [start]
              additionalProperties: false
              properties:
                start: {type: string, description: "ISO date or time; in the job's zone unless it has an offset."}
                end: {type: string, description: "The inclusive end, in the same format. A date includes the entire day. Defaults to now."}
                rerun: {type: boolean, description: Also rerun times that already succeeded.}
                dry_run: {type: boolean, description: Only show what would run.}
      responses:
        "200":
          description: Nothing was queued; it was a dry run, or no time needs a run.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/BackfillPlan"}
        "202":
          description: The runs are queued.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/BackfillPlan"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/backfills/{backfill}/cancel:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {name: backfill, in: path, required: true, schema: {type: string}, description: The backfill ID.}
    post:
      summary: Cancel the queued and running runs of a backfill.
      operationId: cancelBackfill
      x-permission: jobs:run
      responses:
        "200":
          description: The backfill.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Backfill"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/runs:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: List a job's runs, newest first.
      operationId: listRuns
      x-permission: jobs:read
      responses:
        "200": {$ref: "#/components/responses/JobRuns"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    post:
      summary: Run a job once, now.
      operationId: runJob
      x-permission: jobs:run
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                parameters: {type: object, description: Parameter overrides for this run.}
                resume: {type: string, description: The ID of a run whose finished notebooks are reused.}
                within: {type: string, description: The ID of the parent run that waits for this one.}
                due_time: {type: string, description: "The logical date or time of the run, in ISO format. Defaults to now."}
      responses:
        "202": {$ref: "#/components/responses/JobRun"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/runs/{run}:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/run"}
    get:
      summary: Get a run, optionally waiting for it to finish.
      operationId: getRun
      x-permission: jobs:read
      parameters:
        - {$ref: "#/components/parameters/wait"}
      responses:
        "200": {$ref: "#/components/responses/JobRun"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/runs/{run}/cancel:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/run"}
    post:
      summary: Cancel a run. A finished run is unchanged.
      operationId: cancelRun
      x-permission: jobs:run
      responses:
        "200": {$ref: "#/components/responses/JobRun"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/runs/{run}/history:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/run"}
    get:
      summary: List a run's recorded flows, one for each attempt and each flow in a notebook.
      operationId: listRunHistory
      x-permission: jobs:read
      responses:
        "200": {$ref: "#/components/responses/HistoryEntries"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/runs/{run}/history/{entry}:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/run"}
      - {$ref: "#/components/parameters/entry"}
    get:
      summary: Get a flow as it ran, and what each node did.
      operationId: getRunHistory
      x-permission: jobs:read
      responses:
        "200": {$ref: "#/components/responses/RunHistory"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/runs/{run}/history/{entry}/{view}:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/run"}
      - {$ref: "#/components/parameters/entry"}
      - {$ref: "#/components/parameters/view"}
    get:
      summary: Get a node's data in a run, the pins for debugging it, or a comparison with another run.
      operationId: getRunHistoryView
      x-permission: jobs:read
      parameters:
        - {name: node, in: query, schema: {type: string}, description: "For messages and pins: the ID or name of a node. For pins, the default is the node that failed."}
        - {name: question, in: query, schema: {type: string, default: data.node}, description: "For data: data.node, data.table, data.rows, data.column, data.get, data.text, data.bundle or data.display."}
        - {name: args, in: query, schema: {type: string}, description: "For data: the query's arguments as a JSON object, including the node ID."}
        - {name: before, in: query, schema: {type: string}, description: "For comparison: the ID of the earlier run."}
      responses:
        "200": {$ref: "#/components/responses/HistoryView"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/runs/{run}/retry:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/run"}
    post:
      summary: Retry a failed run from its failed nodes, with the current flow and the stored input.
      description: >-
        Nodes that had finished do not run again. The response is 409, with the reason, if the run cannot be
        continued correctly.
      operationId: retryRun
      x-permission: jobs:run
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                node: {type: string, description: The ID or name of a failed node. All failed nodes are retried together.}
      responses:
        "202": {$ref: "#/components/responses/JobRun"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/runs/{run}/log:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/run"}
    get:
      summary: Get a run's log in chunks.
      operationId: getRunLog
      x-permission: jobs:read
      parameters:
        - {name: after, in: query, schema: {type: integer, minimum: 0}, description: The byte offset to start from.}
      responses:
        "200":
          description: A chunk of the log.
          content:
            application/json:
              schema:
                type: object
                required: [text, next]
                additionalProperties: false
                properties:
                  text: {type: string}
                  next: {type: integer, description: The `after` of the next request.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /mail:
    post:
      summary: Send an email through the server's mail server, or on a hub through its relay.
      operationId: sendMail
      x-permission: jobs:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [to, subject, text]
              additionalProperties: false
              properties:
                to: {type: string, description: "Addresses, separated by commas."}
                cc: {type: string}
                bcc: {type: string}
                subject: {type: string}
                text: {type: string}
                is_html: {type: boolean}
                attachments:
                  type: array
                  items:
                    type: object
                    required: [name, content]
                    properties:
                      name: {type: string}
                      content: {type: string, description: Base64.}
      responses:
        "200":
          description: The rejected recipients. The email was sent to the others.
          content:
            application/json:
              schema:
                type: object
                required: [rejections]
                properties:
                  rejections:
                    type: array
                    items:
                      type: object
                      required: [address, code, reason]
                      properties:
                        address: {type: string}
                        code: {type: integer}
                        reason: {type: string}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /events:
    post:
      summary: Run the jobs that wait for a message on a topic.
      operationId: sendEvent
      x-permission: jobs:run
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic]
              additionalProperties: false
              properties:
                topic: {type: string}
                payload: {description: Passed to the parameter that the job's trigger specifies.}
      responses:
        "202": {$ref: "#/components/responses/JobRuns"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /runs:
    get:
      summary: List up to 5,000 runs of all jobs that were due in a time range, newest first.
      operationId: listAllRuns
      x-permission: jobs:read
      parameters:
        - {name: from, in: query, schema: {type: number, minimum: 0}, description: Seconds since the epoch.}
        - {name: to, in: query, schema: {type: number, minimum: 0}, description: "Seconds since the epoch; not included."}
      responses:
        "200": {$ref: "#/components/responses/JobRuns"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /runs/days:
    get:
      summary: Count past and upcoming runs per interval, such as each day of a month.
      operationId: countRuns
      x-permission: jobs:read
      parameters:
        - {name: at, in: query, required: true, schema: {type: string}, description: "2 to 370 comma-separated times, in seconds since the epoch."}
      responses:
        "200":
          description: >-
            For each interval, the number of runs by state. `coming` is the number of upcoming scheduled runs.
          content:
            application/json:
              schema:
                type: object
                required: [days]
                additionalProperties: false
                properties:
                  days: {type: array, items: {type: object, additionalProperties: {type: integer}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /runs/coming:
    get:
      summary: List upcoming scheduled runs in a time range, up to 24 per job per day.
      operationId: listComingRuns
      x-permission: jobs:read
      parameters:
        - {name: from, in: query, schema: {type: number, minimum: 0}, description: Seconds since the epoch.}
        - {name: to, in: query, schema: {type: number, minimum: 0}, description: "Seconds since the epoch; not included."}
      responses:
        "200":
          description: The runs.
          content:
            application/json:
              schema:
                type: object
                required: [coming]
                additionalProperties: false
                properties:
                  coming:
                    type: array
                    items:
                      type: object
                      required: [job, due]
                      properties:
                        job: {type: string, description: The job ID.}
                        due: {type: number}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
components:
  securitySchemes:
    token: {type: apiKey, in: header, name: Authorization}
  parameters:
    name: {name: name, in: path, required: true, schema: {type: string}, description: The deployment name.}
    id: {name: id, in: path, required: true, schema: {type: string}, description: The job ID.}
    run: {name: run, in: path, required: true, schema: {type: string}, description: The run ID.}
    entry: {name: entry, in: path, required: true, schema: {type: string}, description: "The ID of a history entry. For a run, `latest` is its last failed flow, or else its last one."}
    view: {name: view, in: path, required: true, schema: {type: string, enum: [data, messages, pins, comparison]}, description: What to return.}
    file: {name: path, in: query, required: true, schema: {type: string}, description: "The file path, relative to the server's root folder."}
    after: {name: after, in: query, schema: {type: integer, minimum: 0}, description: Return only items with a higher sequence number.}
    numbers: {name: numbers, in: query, schema: {type: string, enum: ["null", marked], default: "null"}, description: 'The form of NaN and infinities in messages and table cells: null, or marked as `{"$vgd": "number", "text": "NaN"}`.'}
    wait: {name: wait_s, in: query, schema: {type: number, minimum: 0, maximum: 30}, description: The number of seconds to wait if there are no new items.}
  responses:
    Refused:
      description: The request was rejected. The message gives the cause and what to do.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Deployment:
      description: The deployment.
      content: {application/json: {schema: {$ref: "#/components/schemas/Deployment"}}}
    Sandbox:
      description: The sandbox access.
      content: {application/json: {schema: {$ref: "#/components/schemas/Sandbox"}}}
    Job:
      description: The job.
      content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}
    JobRun:
      description: The run.
      content: {application/json: {schema: {$ref: "#/components/schemas/JobRun"}}}
    HistoryEntries:
      description: The entries.
      content:
        application/json:
          schema:
            type: object
            required: [entries, reason]
            additionalProperties: false
            properties:
              entries: {type: array, items: {$ref: "#/components/schemas/HistoryEntry"}}
              reason: {type: string, description: Why there are none.}
    RunHistory:
      description: The flow and its nodes.
      content: {application/json: {schema: {$ref: "#/components/schemas/RunHistory"}}}
    HistoryView:
      description: The view; each has its own properties.
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              value: {description: "data: the response to the query."}
              inputs: {type: array, items: {type: object}, description: "messages: for each wire, its sender, count and recorded messages, in the exact format of pins."}
              outputs: {type: array, items: {type: object}, description: "messages: the same for each output."}
              pins: {type: object, additionalProperties: {type: object}, description: "pins: the value of vgd.pin, by node ID."}
              node: {type: string, description: "pins: the node to debug."}
              note: {type: string, description: "pins: what was pinned."}
              is_sample: {type: boolean, description: "pins: whether a pin contains only part of the data."}
              path: {type: string, description: "pins: the file of the flow; empty if it has none."}
              flow: {type: array, items: {type: object}, description: "pins: the flow as it is now, for those with flows:read."}
              nodes: {type: array, items: {$ref: "#/components/schemas/NodeComparison"}, description: "comparison: the nodes that ran."}
    JobRuns:
      description: The runs.
      content:
        application/json:
          schema:
            type: object
            required: [runs]
            additionalProperties: false
            properties:
              runs: {type: array, items: {$ref: "#/components/schemas/JobRun"}}
  schemas:
    Upgrade:
      type: object
      required: [id, owner, created, state, version, sha256, reason, wave, counts, devices]
      additionalProperties: false
      properties:
        id: {type: string}
        owner: {type: string}
        created: {type: number}
        state: {enum: [running, completed, partial, failed, canceled]}
        version: {type: string}
        sha256: {type: string, description: Of the wheel.}
        reason: {type: string, description: "The first failure, or what the wave is waiting for."}
        wave: {type: integer}
        counts: {type: object, additionalProperties: {type: integer}, description: Devices by state.}
        devices:
          type: array
          items:
            type: object
            required: [name, state, reason, version, wave]
            additionalProperties: false
            properties:
              name: {type: string}
              state: {enum: [waiting, offline, skipped, current, installing, verifying, upgraded, failed, rolled-back, lost, canceled]}
              reason: {type: string}
              version: {type: string, description: The version that it reported last.}
              wave: {type: [integer, "null"]}
    FlowLevels:
      type: object
      description: Unknown values are null.
      properties:
        inputs: {type: [number, "null"], description: Incoming messages per second.}
        messages: {type: [number, "null"], description: Messages received by nodes per second.}
        errors: {type: [number, "null"], description: Errors per second.}
        p50_s: {type: [number, "null"], description: Median time of a message in a node.}
        p99_s: {type: [number, "null"]}
        queued: {type: [number, "null"]}
        cpu: {type: [number, "null"], description: Cores that its nodes keep busy.}
        memory_bytes: {type: [number, "null"], description: The memory usage of the workers that it runs on.}
        up: {type: [number, "null"], description: 1 while it runs; null while it is stopped.}
        faults: {type: [number, "null"], description: "The number of skipped or failing nodes, or null if there are none."}
        revision: {type: [number, "null"]}
    Error:
      type: object
      required: [message, reason]
      additionalProperties: false
      properties:
        message: {type: string}
        reason: {type: string, description: The error type.}
        problems: {type: array, items: {type: object}, description: One object per invalid field or node.}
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
              kind: {enum: [read, write, host, node], description: The kind of grant that is missing.}
              value: {type: string, description: The value to grant. Empty if it comes only from messages.}
              message: {type: string}
              certain: {type: boolean, description: "True: the node will not start. False: its code mentions the path."}
        sandbox: {$ref: "#/components/schemas/Sandbox"}
        sandbox_node: {type: [object, "null"], description: "Only from /sandbox/reach: the entry to append to the flow so that it carries the policy; null without a sandbox, or if the flow has it."}
    Texts:
      type: object
      additionalProperties: {type: string}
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
    Share:
      type: object
      required: [id, space, kind, name, title, to, may, by, created]
      additionalProperties: false
      properties:
        id: {type: string}
        space: {type: string, description: The space that contains the item.}
        kind: {enum: [report, job, deployment, flow]}
        name: {type: string}
        title: {type: string, description: "For a job, its name when it was shared. Otherwise the same as `name`."}
        to: {type: string}
        may: {enum: [look, run, edit]}
        deployment: {type: string, description: "Only for a flow that was renamed after it was shared: the deployment that the share still opens."}
        by: {type: string}
        created: {type: number}
        permissions: {type: array, items: {type: string}, description: "The permissions that the share gives the recipient, limited by their role."}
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
    GroupFile:
      type: object
      required: [path, is_folder, size, modified]
      additionalProperties: false
      properties:
        path: {type: string}
        is_folder: {type: boolean}
        size: {type: integer}
        modified: {type: number}
    AuditEntry:
      type: object
      required: [seq, time, who, address, space, permission, what, result, previous, hash]
      additionalProperties: false
      properties:
        seq: {type: integer, minimum: 1}
        time: {type: number, description: Seconds since the epoch.}
        who: {type: string, description: The username. Empty for an unidentified request.}
        address: {type: string}
        space: {type: string}
        permission: {type: string}
        what: {type: string, description: "Method and path, or the command of a stream."}
        result: {type: integer, description: HTTP status.}
        change: {type: object, description: "Any of name, id, kind, action, before and after. See AuditChange."}
        previous: {type: string, description: The hash of the previous entry.}
        hash: {type: string, description: SHA-256 of the rest of the entry.}
    AuditChange:
      type: object
      required: [seq, time, who, address, space, action, kind, name, before, after, what, result]
      properties:
        action: {type: string, description: "For example, deployed, changed, paused or removed."}
        kind: {type: string, description: "For example, job, deployment, flow, secret or limit."}
        name: {type: string, description: The item's name.}
        before: {type: object, description: The fields that changed. Secrets are redacted and long strings are truncated.}
        after: {type: object}
    Amounts:
      type: object
      additionalProperties: false
      properties:
        workers: {type: number}
        memory: {type: number, description: Bytes.}
        cpu: {type: number, description: Cores.}
        jobs_at_once: {type: number}
        disk: {type: number, description: Bytes.}
    Used:
      type: object
      required: [cpu_s, memory_byte_s, worker_s, runs, run_s, memory_peak, disk_peak]
      description: Sums in seconds, byte-seconds and runs; peaks in bytes.
    Usage:
      type: object
      required: [first, last, rows, days]
      additionalProperties: false
      properties:
        first: {type: string, description: The first day of the period.}
        last: {type: string, description: The last day of the period.}
        rows:
          type: array
          items:
            type: object
            required: [space, kind, name, now, limits, used, note]
            additionalProperties: false
            properties:
              space: {type: string}
              kind: {enum: [space, deployment, job]}
              name: {type: string}
              now: {$ref: "#/components/schemas/Amounts"}
              limits: {$ref: "#/components/schemas/Amounts"}
              used: {$ref: "#/components/schemas/Used"}
              note: {type: string, description: The most recent limit enforcement.}
        days: {type: array, items: {$ref: "#/components/schemas/Used"}, description: "Each also has day, space, kind, name and note."}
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
        warnings: {type: array, items: {type: string}, description: "Only in the response to a deploy, start or scale that makes connections share an MQTT client ID."}
        healing:
          type: object
          properties:
            sentence: {type: string, description: "A summary of the latest open incident or of actions in the last hour, if any."}
            incidents: {type: integer, description: Open incidents.}
            set_aside: {type: integer}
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
              kind: {enum: [http, websocket, chat, dashboard, offer, questions]}
              method: {type: string, description: Uppercase; empty for WebSockets and offers.}
              url: {type: string, description: "May contain parameters, such as /orders/:id."}
        url_notes: {type: array, items: {type: string}, description: Explanations for URLs with a nondefault port or path.}
        rollout: {oneOf: [{$ref: "#/components/schemas/Rollout"}, {type: "null"}]}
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
              availability: {type: [number, "null"], description: The fraction of time during which every partition had a running replica.}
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
        availability: {type: [number, "null"], description: "The fraction of the monitored time during which every partition had a running replica, in whole UTC days."}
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
    Remedy:
      enum: [restart_node, restart_copy, move_copy, scale, raise_limit, pause_source, open_circuit, set_aside, roll_back, add_worker, restart_worker, reset_node]
    HealingAction:
      type: object
      required: [id, remedy, target, sentence, state, outcome, time, due, by, can_apply, can_undo]
      additionalProperties: false
      properties:
        id: {type: string, description: Empty for a dry run requested by a user.}
        remedy: {$ref: "#/components/schemas/Remedy"}
        target: {type: string}
        sentence: {type: string, description: "What was or would be done, and why."}
        state: {enum: [proposed, rehearsed, planned, cancelled, running, done, failed, undone]}
        losses: {type: array, items: {type: string}, description: The data that the action destroys. An action with losses never runs automatically.}
        outcome: {enum: ["", helped, no_help, unknown], description: "`helped` needs evidence that the cause did not go away by itself."}
        time: {type: number}
        due: {type: [number, "null"], description: When a planned action will run.}
        by: {type: string, description: A user or `healing`.}
        can_apply: {type: boolean}
        can_undo: {type: boolean}
    Incident:
      type: object
      required: [id, flow, worker, kind, target, sentence, opened, closed, needs_person, actions]
      additionalProperties: false
      properties:
        id: {type: integer}
        flow: {type: string, description: Empty for a worker incident.}
        worker: {type: string, description: Empty for a deployment incident.}
        kind: {enum: [failed, regression, errors, connection, backlog, slow, crowded, poison, memory, disk, cpu, manual]}
        target: {type: string}
        sentence: {type: string}
        opened: {type: number}
        closed: {type: [number, "null"]}
        needs_person: {type: string, description: "The reason that manual intervention is needed, if it is."}
        actions: {type: array, items: {$ref: "#/components/schemas/HealingAction"}}
    HealingRule:
      type: object
      required: [flow, remedy, mode, by]
      additionalProperties: false
      properties:
        flow: {type: string}
        remedy: {type: string}
        mode: {enum: [allow, ask, rehearse, forbid]}
        by: {type: string}
    Forecast:
      type: object
      required: [kind, worker, series, labels, time, value, limit, slope, slope_low, slope_high, reached, earliest, latest, is_urgent, sentence]
      additionalProperties: false
      properties:
        kind: {enum: [memory, disk, cpu]}
        worker: {type: string}
        series: {type: string, description: The time series that is extrapolated.}
        labels: {$ref: "#/components/schemas/Texts"}
        time: {type: number}
        value: {type: number}
        limit: {type: number}
        slope: {type: number, description: Per second.}
        slope_low: {type: number}
        slope_high: {type: number}
        reached: {type: [number, "null"]}
        earliest: {type: [number, "null"]}
        latest: {type: [number, "null"], description: Null if the limit may never be reached.}
        is_urgent: {type: boolean}
        sentence: {type: string}
    Healing:
      type: object
      required: [mode, incidents, rules, forecasts, capacity, set_aside]
      additionalProperties: false
      properties:
        mode: {enum: ["on", dry-run, "off"]}
        incidents: {type: array, items: {$ref: "#/components/schemas/Incident"}}
        rules: {type: array, items: {$ref: "#/components/schemas/HealingRule"}}
        forecasts: {type: array, items: {$ref: "#/components/schemas/Forecast"}}
        capacity:
          type: object
          required: [sentence, factor, resource, add_by]
          additionalProperties: false
          properties:
            sentence: {type: string}
            factor: {type: [number, "null"], description: A multiple of the current load.}
            resource: {enum: ["", memory, cpu]}
            add_by: {type: [number, "null"]}
        set_aside: {type: object, additionalProperties: {type: integer}, description: "The number of dead letters, by deployment."}
    SetAside:
      type: object
      required: [id, flow, node, node_name, time, reason, msg, is_whole]
      additionalProperties: false
      properties:
        id: {type: integer}
        flow: {type: string}
        node: {type: string}
        node_name: {type: string}
        time: {type: number}
        reason: {type: string}
        msg: {type: object, description: The message without secrets. Non-JSON values are objects with the key `$python`.}
        is_whole: {type: boolean, description: False when only a preview of its payload was kept.}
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
        exact: {type: object, description: "Properties of `msg` that JSON cannot represent, as encoded by `vgd_kernel.services.exact`."}
        value: {}
        property: {type: string}
        time: {type: number}
        cause: {type: string, description: The ID of a traced message.}
        trace: {type: string, description: The trace ID.}
    Alert:
      type: object
      required: [id, name, state, severity, labels, summary, description, runbook, value, since, resolved, silenced, acknowledged]
      additionalProperties: false
      properties:
        id: {type: string}
        name: {type: string}
        state: {enum: [pending, firing, resolved]}
        severity: {type: string}
        labels: {type: object, additionalProperties: {type: string}}
        summary: {type: string}
        description: {type: string}
        runbook: {type: string, description: "Instructions, or a URL to them."}
        value: {type: [number, "null"]}
        since: {type: number}
        resolved: {type: [number, "null"]}
        silenced: {type: boolean}
        acknowledged: {type: [object, "null"], properties: {by: {type: string}, at: {type: number}}}
    Silence:
      type: object
      required: [id, matchers, until, by, comment]
      additionalProperties: false
      properties:
        id: {type: string}
        matchers: {type: object, additionalProperties: {type: string}}
        until: {type: number}
        by: {type: string}
        comment: {type: string}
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
    Mesh:
      type: object
      required: [time, machines, links, problems, has_gossip]
      additionalProperties: false
      properties:
        time: {type: number}
        has_gossip: {type: boolean, description: Whether the server is a member of a mesh; on one machine it is not.}
        problems: {type: array, items: {type: string}}
        machines:
          type: array
          items:
            type: object
            required: [id, name, role, state, reason, since, leads, gossip, address, version, labels, load, memory_bytes, is_own, parts]
            additionalProperties: false
            properties:
              id: {type: string, description: ROLE/NAME.}
              name: {type: string}
              role: {enum: [server, worker, peer], description: A peer is a libp2p peer.}
              state: {enum: [alive, suspect, apart, left, refused], description: "Apart means that the leader cannot reach it, although it may still be running."}
              reason: {type: string}
              since: {type: number, description: When it entered this state.}
              leads: {type: boolean}
              gossip: {enum: ["", alive, suspect, dead, left], description: Its state as reported by other members. This is only a hint.}
              address: {type: string}
              version: {type: string}
              labels: {$ref: "#/components/schemas/Texts"}
              load: {type: [number, "null"], description: "The CPU usage of its process, in cores."}
              memory_bytes: {type: [integer, "null"]}
              is_own: {type: boolean, description: Started by this server.}
              parts:
                type: array
                items:
                  type: object
                  required: [deployment, copy, state, rate]
                  additionalProperties: false
                  properties:
                    deployment: {type: string}
                    copy: {type: string}
                    state: {type: string}
                    rate: {type: number}
        links:
          type: array
          items:
            type: object
            required: [source, target, kind, state, via, latency_s, loss, rate]
            additionalProperties: false
            properties:
              source: {type: string}
              target: {type: string}
              kind: {enum: [control, wire, probe, libp2p]}
              state: {enum: [up, relayed, down]}
              via: {type: string, description: Name of the machine that relays.}
              latency_s: {type: [number, "null"], description: The round-trip time.}
              loss: {type: [number, "null"], description: The fraction of the last 20 probes that got no response.}
              rate: {type: [number, "null"], description: "Flow messages per second, in both directions."}
    Device:
      type: object
      required: [name, state, online, last_seen, version, hostname, address, connection, reserved, labels, label_overrides, flows, backlog, disk_bytes, disk_limit_bytes, clones, problem]
      properties:
        name: {type: string}
        state: {type: string, enum: [online, reconnecting, offline], description: A device is reconnecting while a restarted server waits for it.}
        online: {type: boolean}
        last_seen: {type: number, description: Unix time of its last heartbeat.}
        version: {type: string}
        hostname: {type: string}
        address: {type: string, description: Where it connected from; often a router or proxy.}
        connection: {type: string, enum: [direct, dial-out, metered]}
        reserved: {type: boolean}
        labels: {type: object, additionalProperties: {type: string}}
        label_overrides: {type: object, additionalProperties: {type: [string, "null"]}, description: The labels that were set or removed on the server.}
        flows: {type: array, items: {type: string}}
        backlog: {type: integer, description: Messages in its outboxes and on its stalled wires.}
        disk_bytes: {type: [number, "null"]}
        disk_limit_bytes: {type: [number, "null"]}
        clones: {type: integer, description: Machines that were refused for using its identity.}
        problem: {type: string}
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
        draining: {type: boolean, description: Whether its deployments are being moved elsewhere.}
        deployments: {type: array, items: {type: string}, description: "The replicas on this worker: NAME, NAME/PARTITION, NAME#REPLICA."}
    JobFields:
      type: object
      description: The user-defined fields of a job. See `vgd_kernel.features.jobs.model`.
      additionalProperties: false
      properties: &job
        target: {type: string, description: "The notebook or flow, relative to the server's root folder."}
        name: {type: string}
        paused: {type: boolean, description: Runs only on demand.}
        parameters: {type: object}
        kernel: {type: string, description: The kernel that runs the notebook. Defaults to the notebook's own kernel.}
        trigger: {$ref: "#/components/schemas/Trigger"}
        retries:
          type: object
          additionalProperties: false
          properties:
            times: {type: integer, minimum: 0}
            delay_s: {type: number, minimum: 0}
            factor: {type: number, minimum: 1}
            most_s: {type: number, minimum: 0}
        timeout_s: {type: [number, "null"], exclusiveMinimum: 0}
        at_once: {type: integer, minimum: 1, description: The maximum number of concurrent runs.}
        when_busy: {enum: [wait, skip]}
        catch_up: {enum: [skip, once, all], description: How to handle runs that were missed while no server was running.}
        notify:
          type: array
          items:
            type: object
            required: [to]
            additionalProperties: false
            properties:
              "on": {type: array, minItems: 1, items: {enum: [failure, recovery, success]}}
              attach: {type: array, items: {enum: [html, pdf, tables]}, description: The parts of the report to attach to an email.}
              to: {type: string, description: "log, https://…, mailto:…, an Apprise URL (slack://…), flow:DEPLOYMENT/NODE"}
        keep:
          type: object
          additionalProperties: false
          properties:
            runs: {type: integer, minimum: 1}
            days: {type: [number, "null"], exclusiveMinimum: 0}
        placement:
          oneOf: [{$ref: "#/components/schemas/Placement"}, {type: "null"}]
    Trigger:
      description: When a job runs.
      oneOf:
        - type: object
          required: [kind, cron]
          additionalProperties: false
          properties:
            kind: {const: cron}
            cron: {type: string, description: "Minute hour day month weekday, or seconds first."}
            timezone: {type: string, description: "The IANA time zone. Defaults to UTC or, on update, to the previous cron expression's time zone."}
            parameter: {type: string, description: The parameter that receives the due time.}
        - type: object
          required: [kind, every_s]
          additionalProperties: false
          properties:
            kind: {const: interval}
            every_s: {type: number, minimum: 1}
            parameter: {type: string, description: The parameter that receives the due time.}
            timezone: {type: string, description: The IANA time zone for due times. Defaults to the server's.}
        - type: object
          required: [kind, at]
          additionalProperties: false
          properties:
            kind: {const: once}
            at: {type: string, format: date-time}
            parameter: {type: string, description: The parameter that receives the due time.}
            timezone: {type: string, description: The IANA time zone for due times. Defaults to the offset of at.}
        - type: object
          required: [kind, path]
          additionalProperties: false
          properties:
            kind: {const: file}
            path: {type: string, description: Relative to the server's root folder. * matches any name.}
            parameter: {type: string, description: The parameter that receives the list of changed files.}
        - type: object
          required: [kind, topic]
          additionalProperties: false
          properties:
            kind: {const: topic}
            topic: {type: string, description: "+ matches one level, and # matches all remaining levels."}
            parameter: {type: string, description: The parameter that receives the payload.}
        - type: object
          required: [kind, job]
          additionalProperties: false
          properties:
            kind: {const: job}
            job: {type: string, description: The ID of the upstream job.}
            when: {enum: [success, failure, end]}
            parameter: {type: string, description: The parameter that receives the upstream run's results.}
        - type: object
          required: [kind]
          additionalProperties: false
          properties:
            kind: {const: none}
    Job:
      type: object
      required: [id, name, owner, created, paused, target, parameters, kernel, trigger, retries, timeout_s, at_once, when_busy, catch_up, notify, keep, placement, when, next_run, last_run]
      additionalProperties: false
      properties:
        <<: *job
        id: {type: string}
        owner: {type: string}
        created: {type: number}
        when: {type: string, description: A human-readable schedule.}
        problem: {type: string, description: "The reason that it cannot run, such as a missing file. Empty if its file exists."}
        unapproved: {type: array, items: {type: string}, description: Code files that changed after approval. Omitted if there are none.}
        next_run: {type: [number, "null"], description: Seconds since the epoch.}
        watches: {type: string, description: "After a change, the absolute pattern of a file trigger."}
        warnings: &warnings
          type: array
          items: {type: string}
          description: After a change, likely mistakes, such as parameters that the notebook does not declare.
        last_run:
          oneOf: [{$ref: "#/components/schemas/JobRun"}, {type: "null"}]
    Backfill:
      type: object
      required: [id, job, state, first, last, total, done, counts]
      additionalProperties: false
      properties:
        id: {type: string}
        job: {type: string}
        state: {enum: [running, succeeded, failed, cancelled]}
        first: {type: string, description: Earliest due time of its runs.}
        last: {type: string, description: Latest due time of its runs.}
        total: {type: integer, description: Number of its runs.}
        done: {type: integer, description: The number of finished runs.}
        counts: {type: object, additionalProperties: {type: integer}, description: Its runs by state.}
    BackfillPlan:
      type: object
      required: [times, warnings, backfill]
      additionalProperties: false
      properties:
        times:
          type: array
          items:
            type: object
            required: [due_time, action]
            properties:
              due_time: {type: string}
              action: {enum: [run, succeeded, pending], description: "Either run, or the reason that the time is skipped."}
        warnings: {type: array, items: {type: string}}
        backfill:
          oneOf: [{$ref: "#/components/schemas/Backfill"}, {type: "null"}]
    HistoryEntry:
      type: object
      required: [id, name, revision, state, started, finished, failed_node, failed_name, error]
      additionalProperties: false
      properties:
        id: {type: string}
        name: {type: string, description: The name of the flow or the deployment.}
        revision: {type: [string, integer], description: "The digest of a job's flow, or the number of a deployment's revision."}
        state: {enum: [succeeded, failed, interrupted, running]}
        started: {type: number}
        finished: {type: number}
        failed_node: {type: string, description: The ID of the first node that failed or was interrupted.}
        failed_name: {type: string}
        error: {type: string}
    RunHistory:
      type: object
      required: [id, name, revision, state, started, finished, failed_node, failed_name, error, note, path, flow, nodes]
      additionalProperties: false
      properties:
        id: {type: string}
        name: {type: string, description: The name of the flow or the deployment.}
        revision: {type: [string, integer], description: "The digest of a job's flow, or the number of a deployment's revision."}
        state: {enum: [succeeded, failed, interrupted, running]}
        started: {type: number}
        finished: {type: number}
        failed_node: {type: string, description: The ID of the first node that failed or was interrupted.}
        failed_name: {type: string}
        error: {type: string}
        note: {type: string}
        path: {type: string, description: "The file of the flow now; empty if it has none, or without flows:read."}
        flow: {type: array, items: {type: object}, description: "Without secrets. For a job, only the layout without flows:read."}
        nodes: {type: object, additionalProperties: {$ref: "#/components/schemas/NodeHistory"}}
        retry:
          type: object
          description: Only for a job.
          required: [is_possible, note]
          properties:
            is_possible: {type: boolean}
            note: {type: string, description: "What a retry would do, or why it is not possible."}
    NodeHistory:
      type: object
      required: [name, type, state, status, received, sent, error_count, started, duration_s, warnings, errors, result]
      additionalProperties: false
      properties:
        name: {type: string}
        type: {type: string}
        state: {enum: [succeeded, failed, interrupted, running, reused, not run, unknown], description: "reused: a retry did not run it again. unknown: the process was killed before it was recorded."}
        status: {type: [object, "null"], properties: {fill: {type: string}, shape: {type: string}, text: {type: string}}}
        received: {type: integer}
        sent: {type: array, items: {type: integer}}
        error_count: {type: integer}
        started: {type: [number, "null"]}
        duration_s: {type: number}
        warnings: {type: array, items: {type: string}}
        errors:
          type: array
          items:
            type: object
            required: [text, time, is_caught]
            properties:
              text: {type: string}
              time: {type: number}
              is_caught: {type: boolean}
              bad_rows: {$ref: "#/components/schemas/BadRows"}
        result:
          type: object
          description: What it sent; for a node without outputs, what it received.
          properties:
            rows: {type: integer}
            columns: {type: object, additionalProperties: {type: string}}
            value: {type: string}
            digest: {type: string}
    BadRows:
      type: object
      description: The first rows of a table that caused an error.
      required: [count, column, columns, numbers, cells]
      additionalProperties: false
      properties:
        count: {type: integer}
        column: {type: string, description: Empty if the entire row is invalid.}
        columns: {type: array, items: {type: string}}
        numbers: {type: array, items: {type: integer}, description: "Row numbers starting at 1, as in the error message."}
        cells: {type: array, items: {type: array, items: {type: string}}}
    NodeComparison:
      type: object
      required: [node, name, before, after, changes, is_same]
      additionalProperties: false
      properties:
        node: {type: string}
        name: {type: string}
        before: {oneOf: [{$ref: "#/components/schemas/ComparedNode"}, {type: "null"}]}
        after: {oneOf: [{$ref: "#/components/schemas/ComparedNode"}, {type: "null"}]}
        changes: {type: array, items: {type: string}}
        is_same: {type: [boolean, "null"], description: Null if the values were too large to compare.}
    ComparedNode:
      type: object
      required: [state, messages, duration_s, rows, columns, value]
      additionalProperties: false
      properties:
        state: {type: string}
        messages: {type: integer}
        duration_s: {type: number}
        rows: {type: [integer, "null"]}
        columns: {type: [object, "null"], additionalProperties: {type: string}}
        value: {type: [string, "null"]}
    JobRun:
      type: object
      required: [id, job, state, attempt, cause, scheduled, started, finished, parameters, resumes, within, folder, output, files, results, error, progress]
      additionalProperties: false
      properties:
        id: {type: string}
        job: {type: string}
        state: {enum: [queued, running, succeeded, failed, cancelled, skipped]}
        attempt: {type: integer, minimum: 1}
        cause: {type: string}
        scheduled: {type: number}
        started: {type: [number, "null"]}
        finished: {type: [number, "null"]}
        parameters: {type: object}
        due_time: {type: string, description: "The logical time of the run, in ISO 8601 format in the job's time zone. Available to the run as VGD_DUE_TIME."}
        due_parameter: {type: string, description: Name of the parameter that gets the due time.}
        backfill: {type: string, description: The ID of the backfill that it belongs to.}
        resumes: {type: string, description: The ID of the run that it resumes.}
        retry_of: {type: string, description: The ID of the run that it retries from the failed node.}
        note: {type: string, description: "In the response to a retry: what the retry does."}
        within: {type: string, description: The ID of the parent run that waits for it.}
        traceparent: {type: string, description: The trace context of the request that started it. Available to its notebook as TRACEPARENT.}
        folder: {type: string, description: Path of the run's own folder.}
        output: {type: string, description: The path of the executed notebook.}
        files: {type: array, items: {type: string}}
        results: {type: object}
        warnings: *warnings
        error: {type: string}
        undelivered: {type: object, additionalProperties: {type: string}, description: "The reason for each failed notification, keyed by its `to`. Omitted if there are none."}
        progress:
          type: [object, "null"]
          required: [done, of, text]
          properties:
            done: {type: integer}
            of: {type: integer}
            text: {type: string}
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
