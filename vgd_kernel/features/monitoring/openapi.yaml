paths:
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
components:
  schemas:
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
