paths:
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
components:
  schemas:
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
