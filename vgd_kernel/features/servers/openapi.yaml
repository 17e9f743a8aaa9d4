paths:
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
