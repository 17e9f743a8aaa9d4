paths:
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
components:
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
