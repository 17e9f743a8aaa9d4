paths:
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
  /plain-secrets:
    parameters: &item
      - {name: kind, in: query, required: true, schema: {enum: [job, deployment, flow]}}
      - {name: name, in: query, required: true, schema: {type: string}, description: "A job's ID, a deployment's name or a flow's path."}
    get:
      summary: List the likely secrets that an item has in plain text, without their values.
      operationId: listPlainSecrets
      x-permission: spaces:read
      responses: &plain-secrets
        "200": {description: Those that are in plain text now., content: {application/json: {schema: {$ref: "#/components/schemas/PlainSecrets"}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    post:
      summary: Move them to the secret store. This also requires the permission to change the item.
      operationId: movePlainSecrets
      x-permission: secrets:change
      responses: *plain-secrets
  /hidden-values:
    parameters: *item
    get:
      summary: List the values in an item's code and fields that are hidden from viewers. This also requires the permission to change the item.
      operationId: listHiddenValues
      x-permission: spaces:share
      responses: &hidden-values
        "200": {description: "The values, including released ones.", content: {application/json: {schema: {$ref: "#/components/schemas/HiddenValues"}}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
    post:
      summary: Release some of them to the viewers of all items in the space, or hide them again. A stored secret is refused.
      operationId: releaseHiddenValues
      x-permission: spaces:share
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                release: {type: array, items: {type: string}, description: The IDs of the values to release.}
                hide: {type: array, items: {type: string}, description: The IDs of the values to hide again.}
      responses: *hidden-values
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
                kind: {enum: [report, job, deployment, flow, page]}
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
  /shares/{id}/confirmation:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}, description: The share ID.}
    post:
      summary: Let an unconfirmed share show released values, and data that looks random.
      operationId: confirmShare
      x-permission: spaces:share
      responses:
        "200": {description: The share., content: {application/json: {schema: {$ref: "#/components/schemas/Share"}}}}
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
components:
  schemas:
    HiddenValues:
      type: object
      required: [values]
      properties:
        values:
          type: array
          items:
            type: object
            required: [id, place, name, value, is_stored, is_released]
            additionalProperties: false
            properties:
              id: {type: string}
              place: {type: string}
              name: {type: string}
              value: {type: [string, "null"], description: "Null for a secret, which is hidden in data too."}
              is_stored: {type: boolean, description: "It contains a stored secret, so it cannot be released."}
              is_released: {type: boolean}
    PlainSecrets:
      type: object
      required: [secrets]
      properties:
        secrets:
          type: array
          items: {type: object, required: [place, name, is_movable], properties: {place: {type: string}, name: {type: string}, is_movable: {type: boolean}}}
    GroupFile:
      type: object
      required: [path, is_folder, size, modified]
      additionalProperties: false
      properties:
        path: {type: string}
        is_folder: {type: boolean}
        size: {type: integer}
        modified: {type: number}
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
