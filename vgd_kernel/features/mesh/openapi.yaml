paths:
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
components:
  schemas:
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
