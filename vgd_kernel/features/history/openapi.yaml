paths:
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
        - {name: question, in: query, schema: {type: string, default: data.node}, description: "For data: data.node, data.table, data.rows, data.cells, data.column, data.sum, data.get, data.text, data.bundle or data.display."}
        - {name: args, in: query, schema: {type: string}, description: "For data: the query's arguments as a JSON object, including the node ID."}
        - {name: before, in: query, schema: {type: string}, description: "For comparison: the ID of the earlier message."}
      responses:
        "200": {$ref: "#/components/responses/HistoryView"}
        "400": {$ref: "#/components/responses/Refused"}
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
        - {name: question, in: query, schema: {type: string, default: data.node}, description: "For data: data.node, data.table, data.rows, data.cells, data.column, data.sum, data.get, data.text, data.bundle or data.display."}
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
  /jobs/{id}/runs/{run}/items:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/run"}
    get:
      summary: List the finished items of a run's loops.
      operationId: listRunItems
      x-permission: jobs:read
      responses:
        "200":
          description: The items, by the ID of each *for each* node.
          content:
            application/json:
              schema:
                type: object
                required: [loops]
                properties:
                  loops:
                    type: object
                    description: "Each item has `number`, `label`, `values`, `state`, `worker`, `duration_s`, `rows`, `error`, `step` and `notebooks`."
                    additionalProperties: {type: array, items: {type: object}}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/runs/{run}/items/repeat:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/run"}
    post:
      summary: Resume a run, and run chosen items of a loop again.
      description: The other items keep their results. The steps outside the loop run again.
      operationId: repeatItems
      x-permission: jobs:run
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [numbers]
              properties:
                numbers: {type: array, items: {type: integer}, description: "The numbers of the items, from 0."}
                node: {type: string, description: "The ID or name of the *for each* node, if there are several."}
      responses:
        "202": {$ref: "#/components/responses/JobRun"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
components:
  parameters:
    entry: {name: entry, in: path, required: true, schema: {type: string}, description: "The ID of a history entry. For a run, `latest` is its last failed flow, or else its last one."}
    view: {name: view, in: path, required: true, schema: {type: string, enum: [data, messages, pins, comparison]}, description: What to return.}
  responses:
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
  schemas:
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
        is_pandas: {type: boolean, description: "Present for the pandas steps of a job with record_pandas. They have a comparison, but no other view."}
        finding_count: {type: integer, description: The number of findings of those steps.}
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
        is_pandas: {type: boolean, description: "Present for the pandas steps of a job with record_pandas. They have a comparison, but no other view."}
        finding_count: {type: integer, description: The number of findings of those steps.}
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
        findings:
          type: [array, "null"]
          description: Only for a pandas step. Null if it was not checked.
          items:
            type: object
            required: [kind, count, text]
            properties:
              kind: {type: string}
              count: {type: integer}
              columns: {type: array, items: {type: string}}
              text: {type: string}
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
        is_same: {type: [boolean, "null"], description: "Null if the values were too large to compare, or are not stored."}
        is_pandas: {type: boolean, description: "True for a recorded pandas step, whose values are never stored."}
        summary: {type: string, description: "The numbers of added, removed and changed rows, if both runs have the table whole."}
        rows:
          type: array
          description: The first rows in which the node's table differs, if both runs have it whole.
          items:
            type: object
            required: [sign, cells]
            additionalProperties: false
            properties:
              sign: {enum: ["+", "-", "~"], description: "Added, removed or changed."}
              cells: {type: object, additionalProperties: {type: string}, description: The cells as text. A changed row has only its keys and its changes.}
        note: {type: string, description: Why the rows of the table were not compared.}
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
