paths:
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
          description: The device has accepted the request. If `jobs` names running jobs, it first waits up to `job_wait_s` seconds for them.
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
components:
  schemas:
    Device:
      type: object
      required: [name, state, online, last_seen, version, hostname, address, connection, reserved, labels, label_overrides, flows, backlog, disk_bytes, disk_limit_bytes, clones, problem]
      properties:
        name: {type: string}
        state: {type: string, enum: [online, outdated, reconnecting, offline], description: An outdated device is online and runs another release than the server. A device is reconnecting while a restarted server waits for it.}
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
        backlog: {type: integer, description: Messages in its outboxes and on stalled wires from and to it.}
        disk_bytes: {type: [number, "null"]}
        disk_limit_bytes: {type: [number, "null"]}
        clones: {type: integer, description: Machines that were refused for using its identity.}
        problem: {type: string}
