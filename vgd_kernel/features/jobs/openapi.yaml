paths:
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
                  cell_to_tag: {type: [integer, "null"], description: The index of the notebook's cell that must be tagged `parameters` for a value to be used.}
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
                  proposed_name: {type: string, description: An unused name for the job of an untitled flow.}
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
      summary: Cancel a job's active runs and delete the job. By default, executed notebooks are kept.
      operationId: deleteJob
      x-permission: jobs:change
      parameters:
        - {name: run_folders, in: query, schema: {enum: [keep, delete], default: keep}, description: "Whether the folders of its runs, with their logs and files, are deleted too."}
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
  /jobs/{id}/form:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: Get the form that runs a job.
      operationId: getRunForm
      x-permission: jobs:read
      parameters:
        - {name: format, in: query, schema: {enum: [page, fields, link], default: page}, description: "Return the page, its title and fields (which requires jobs:run), or its shareable URL."}
        - {name: run, in: query, schema: {type: string}, description: The ID of a run whose values fill the fields.}
      responses:
        "200":
          description: The page, its fields or its URL.
          content:
            text/html: {schema: {type: string}}
            application/json:
              schema:
                type: object
                additionalProperties: false
                properties:
                  url: {type: string}
                  title: {type: string}
                  fields: {type: array, items: {type: object}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
    post:
      summary: Run a job with the entries of its form.
      operationId: submitRunForm
      x-permission: jobs:run
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [entries]
              additionalProperties: false
              properties:
                entries: {type: object, additionalProperties: {type: string}, description: The text of each field by name.}
      responses:
        "202":
          description: The run is queued.
          content:
            application/json:
              schema:
                type: object
                required: [id]
                additionalProperties: false
                properties:
                  id: {type: string}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/form/{run}:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/run"}
    get:
      summary: Get the status of a run as its form shows it, without errors or code.
      operationId: getFormRun
      x-permission: jobs:read
      responses:
        "200":
          description: The status.
          content:
            application/json:
              schema:
                type: object
                required: [state, text]
                additionalProperties: false
                properties:
                  state: {enum: [running, done, failed]}
                  text: {type: string}
                  fraction: {type: number}
                  downloads: {type: array, items: {type: string}}
                  has_report: {type: boolean}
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
  /jobs/{id}/watermarks:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: List how far each of a job's incremental loads has read.
      operationId: listWatermarks
      x-permission: jobs:read
      responses:
        "200":
          description: The watermarks, in the order of their steps' names.
          content:
            application/json:
              schema:
                type: object
                required: [watermarks]
                additionalProperties: false
                properties:
                  watermarks:
                    type: array
                    items:
                      type: object
                      required: [id, step, column, value]
                      additionalProperties: false
                      properties:
                        id: {type: string}
                        step: {type: string}
                        column: {type: string}
                        value: {type: string, description: Empty if all rows so far were dated in the future.}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /jobs/{id}/reset-watermarks:
    parameters:
      - {$ref: "#/components/parameters/id"}
    post:
      summary: Reset a job's watermarks, so that its next run loads all records again.
      operationId: resetWatermarks
      x-permission: jobs:change
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                step: {type: string, description: "The name or ID of a step, or the ID of a watermark. Without it, all watermarks are reset."}
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "400": {$ref: "#/components/responses/Refused"}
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
                append_again: {type: boolean, description: Run even for a day for which the job has already appended rows.}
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
        "409": {$ref: "#/components/responses/Refused"}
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
  /jobs/{id}/retry-check:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: Check whether a manual retry may overwrite a newer run's files, or a run now would block a scheduled one.
      operationId: checkRetry
      x-permission: jobs:read
      parameters:
        - {name: run, in: query, schema: {type: string}, description: "The ID of the run to retry, resume or run again."}
        - {name: due_time, in: query, schema: {type: string}, description: "Instead of a run, the date or time to run again, in ISO format."}
      responses:
        "200":
          description: The warnings, if any.
          content:
            application/json:
              schema:
                type: object
                required: [warnings]
                additionalProperties: false
                properties:
                  warnings: {type: array, items: {type: string}}
        "400": {$ref: "#/components/responses/Refused"}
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
                repeat: {type: string, description: The ID of a run whose parameters are used instead of the job's.}
                within: {type: string, description: The ID of the parent run that waits for this one.}
                due_time: {type: string, description: "The logical date or time of the run, in ISO format. Defaults to now."}
                append_again: {type: boolean, description: Run even for a day for which the job has already appended rows.}
      responses:
        "202": {$ref: "#/components/responses/JobRun"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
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
                id: {type: string, pattern: "^[0-9a-f]{0,64}$", description: The Message-ID up to the @. Random by default.}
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
                        code: {type: integer, description: "The SMTP reply, or 0 if the email may have been delivered."}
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
  /runs/hold:
    post:
      summary: Start no runs for a while, before a planned restart.
      operationId: holdRuns
      x-permission: jobs:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [seconds]
              additionalProperties: false
              properties:
                seconds: {type: number, minimum: 0, maximum: 86400, description: "0 ends an earlier hold, as a restart does."}
      responses:
        "200":
          description: The queue is held.
          content:
            application/json:
              schema:
                type: object
                required: [unrepeatable]
                additionalProperties: false
                properties:
                  unrepeatable: {type: object, additionalProperties: {type: string}, description: "Why an active run would fail instead of being repeated, by its ID."}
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
  /datasets:
    get:
      summary: Get the map of all jobs and the datasets that they read and write.
      operationId: listDatasets
      x-permission: jobs:read
      parameters:
        - {$ref: "#/components/parameters/onlyJobs"}
      responses:
        "200":
          description: The map.
          content: {application/json: {schema: {$ref: "#/components/schemas/DatasetMap"}}}
        "403": {$ref: "#/components/responses/Refused"}
  /datasets/lookup:
    get:
      summary: Get one dataset, with the jobs that write and read it.
      operationId: getDataset
      x-permission: jobs:read
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}, description: "Its name or label, or the end of its name, such as a table without its schema."}
        - {$ref: "#/components/parameters/onlyJobs"}
      responses:
        "200":
          description: The dataset.
          content:
            application/json:
              schema: &datasetDetails
                allOf:
                  - {$ref: "#/components/schemas/Dataset"}
                  - type: object
                    required: [accesses, inputs]
                    properties:
                      accesses: {type: array, items: {$ref: "#/components/schemas/DatasetAccess"}, description: "The latest read and write of each job, newest first."}
                      inputs: {type: array, items: {type: string}, description: The names of the datasets that it was computed from.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /datasets/clear-doubled:
    post:
      summary: Confirm that a dataset no longer has doubled rows, and accept those that its job wrote before an edit. The results that were computed from doubled rows become stale.
      operationId: clearDoubled
      x-permission: jobs:run
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string, description: "Its name or label, or the end of its name."}
      responses:
        "200":
          description: The dataset.
          content: {application/json: {schema: *datasetDetails}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /datasets/refresh-plan:
    get:
      summary: Show which jobs would run to bring stale datasets up to date.
      operationId: planRefresh
      x-permission: jobs:read
      parameters:
        - {name: name, in: query, schema: {type: array, items: {type: string}}, description: A dataset to refresh; can be repeated. Defaults to all stale datasets.}
      responses:
        "200": {$ref: "#/components/responses/Refresh"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
  /datasets/refreshes:
    post:
      summary: Bring stale datasets up to date, by running the steps of the plan in order.
      operationId: startRefresh
      x-permission: jobs:run
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                names: {type: array, items: {type: string}, description: The datasets to refresh. Defaults to all stale datasets.}
                confirm: {type: array, items: {type: string}, description: "The IDs of the plan's jobs that have `effects`. If one is missing, nothing starts and the status is 409."}
      responses:
        "200": {$ref: "#/components/responses/Refresh"}
        "202": {$ref: "#/components/responses/Refresh"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "409": {$ref: "#/components/responses/Refused"}
  /datasets/refreshes/{refresh}:
    parameters:
      - {name: refresh, in: path, required: true, schema: {type: string}, description: The refresh ID.}
    get:
      summary: Get the progress of a refresh, optionally waiting for it to finish.
      operationId: getRefresh
      x-permission: jobs:read
      parameters:
        - {$ref: "#/components/parameters/wait"}
      responses:
        "200": {$ref: "#/components/responses/Refresh"}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
components:
  parameters:
    onlyJobs: {name: job, in: query, schema: {type: array, items: {type: string}}, description: "Show only this job and its datasets, and name no other in a reason; can be repeated."}
    id: {name: id, in: path, required: true, schema: {type: string}, description: The job ID.}
    run: {name: run, in: path, required: true, schema: {type: string}, description: The run ID.}
  responses:
    Refresh:
      description: The plan of a refresh, and its progress.
      content: {application/json: {schema: {$ref: "#/components/schemas/Refresh"}}}
    Job:
      description: The job.
      content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}
    JobRun:
      description: The run.
      content: {application/json: {schema: {$ref: "#/components/schemas/JobRun"}}}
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
        record_pandas: {type: boolean, description: "Keeps a Python notebook's pandas steps, row counts and findings in each run's history."}
        trigger: {$ref: "#/components/schemas/Trigger"}
        retries:
          type: object
          additionalProperties: false
          properties:
            times: {type: integer, minimum: 0}
            delay_s: {type: number, minimum: 0}
            factor: {type: number, minimum: 1}
            most_s: {type: number, minimum: 0}
        on_interrupt: {enum: [rerun, fail], description: "What happens to a run that a stopping server interrupts. The default is rerun."}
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
              include_error: {type: boolean, description: "Whether a failure email has the error message, with secrets masked."}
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
          required: [kind, jobs]
          additionalProperties: false
          properties:
            kind: {const: jobs}
            jobs: {type: array, minItems: 1, items: {type: string}, description: "The IDs or names of the upstream jobs, which must all succeed for a day. A list of one is stored as the kind job."}
            timezone: {type: string, description: "The IANA time zone of those days. Defaults to that of the upstream jobs, or else the server's."}
            parameter: {type: string, description: "The parameter that receives the upstream runs' results, by job name."}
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
        watermarks:
          type: array
          description: How far its incremental loads have read, the latest 20. Omitted if there are none.
          items:
            type: object
            required: [step, column, value]
            additionalProperties: false
            properties:
              step: {type: string}
              column: {type: string}
              value: {type: string}
        waiting:
          type: array
          description: The upstream jobs that it waits for, for the newest 10 days. Omitted if there are none.
          items: {$ref: "#/components/schemas/JobDay"}
        headline:
          type: object
          description: Its state, if the last run does not tell that, as in a backfill. Omitted otherwise.
          required: [state, text]
          additionalProperties: false
          properties:
            state: {enum: [queued, running, succeeded, failed, cancelled, skipped]}
            text: {type: string, description: The backfill's runs by state; may be empty.}
        next_run: {type: [number, "null"], description: Seconds since the epoch.}
        watches: {type: string, description: "After a change, the absolute pattern of a file trigger."}
        warnings: &warnings
          type: array
          items: {type: string}
          description: After a change, likely mistakes, such as parameters that the notebook does not declare.
        last_run:
          oneOf: [{$ref: "#/components/schemas/JobRun"}, {type: "null"}]
    JobDay:
      type: object
      description: A job that has not succeeded for a day.
      required: [job, name, day, reason]
      additionalProperties: false
      properties:
        job: {type: string}
        name: {type: string}
        day: {type: string, format: date}
        reason: {type: string}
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
        missed: &missed
          type: array
          description: The following jobs that did not run for a day, and are not about to. Omitted if there are none.
          items: {$ref: "#/components/schemas/JobDay"}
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
              action: {enum: [run, succeeded, pending, appended], description: "Either run, or the reason that the time is skipped."}
        warnings: {type: array, items: {type: string}}
        missed: *missed
        backfill:
          oneOf: [{$ref: "#/components/schemas/Backfill"}, {type: "null"}]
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
        after: {type: array, items: {type: string}, description: The IDs of the runs of several upstream jobs that triggered it.}
        supplied: {type: array, items: {type: string}, description: The names of the parameters that its trigger or caller supplied.}
        revision: {type: string, description: A digest of its job's steps when it started.}
        resumes: {type: string, description: The ID of the run that it resumes.}
        refresh: {type: string, description: "The ID of the refresh that it belongs to, if any."}
        append_again: {type: boolean, description: It may repeat the appends of an earlier run.}
        appended_before: {type: array, items: {type: string}, description: The datasets to which an earlier run has appended for the same day.}
        repeated_items: {type: object, additionalProperties: {type: array, items: {type: integer}}, description: "The numbers of the items that it was asked to repeat, by the ID of their loop."}
        retry_of: {type: string, description: The ID of the run that it retries from the failed node.}
        note: {type: string, description: "In the response to a retry: what the retry does."}
        within: {type: string, description: The ID of the parent run that waits for it.}
        traceparent: {type: string, description: The trace context of the request that started it. Available to its notebook as TRACEPARENT.}
        folder: {type: string, description: Path of the run's own folder.}
        output: {type: string, description: The path of the executed notebook.}
        files: {type: array, items: {type: string}, description: The other files in its folder.}
        outside_files: {type: array, items: {type: string}, description: The files that its steps or recorded code wrote elsewhere.}
        results: {type: object}
        warnings: *warnings
        error: {type: string}
        warning: {type: string, description: Doubts about the results such as reused or repeated steps.}
        interruption: {type: string, description: "Which attempts a stopping server interrupted, and what happened next."}
        failed_step: {type: string, description: "The node or cell that failed, if it is known."}
        error_type: {type: string, description: "The type of the error, such as KeyError or Timeout."}
        undelivered: {type: object, additionalProperties: {type: string}, description: "The reason for each failed notification, keyed by its `to`."}
        progress:
          type: [object, "null"]
          required: [done, of, text]
          properties:
            done: {type: integer}
            of: {type: integer}
            text: {type: string}
    DatasetMap:
      type: object
      required: [jobs, datasets, note, refresh]
      additionalProperties: false
      properties:
        jobs: {type: array, items: {$ref: "#/components/schemas/MapJob"}, description: Oldest first.}
        datasets: {type: array, items: {$ref: "#/components/schemas/Dataset"}, description: Sorted by label.}
        note: {type: string, description: "The changes that the map cannot see, for display beside it."}
        refresh: {type: string, description: "The ID of the refresh in progress; empty if there is none."}
    MapJob:
      type: object
      required: [id, name, target, paused, overdue, follows, last_run, sends]
      additionalProperties: false
      properties:
        id: {type: string}
        name: {type: string}
        target: {type: string}
        paused: {type: boolean}
        overdue: {type: boolean}
        follows: {type: array, items: {type: string}, description: The IDs of the jobs that trigger it.}
        last_run:
          type: [object, "null"]
          required: [id, state, time]
          properties:
            id: {type: string}
            state: {type: string, enum: [queued, running, succeeded, failed, cancelled, skipped]}
            time: {type: number, description: "When it ended, or else started or was queued."}
        sends: {type: array, items: {type: string}, description: "The recipients of its emails, notifications and requests that have an effect."}
    Dataset:
      type: object
      required: [name, label, kind, state, reasons, last_write, writers, readers, parts]
      properties:
        name: {type: string, description: "The unique name, as in OpenLineage."}
        label: {type: string, description: "A short name: the table, or the path below the server's folder."}
        kind: {type: string, enum: [file, table, object, api, other]}
        state: {type: string, enum: [fresh, stale, unknown, source], description: "No job writes a `source`."}
        reasons:
          type: array
          description: Why it is stale or unknown.
          items:
            type: object
            required: [kind, text, job, dataset]
            additionalProperties: false
            properties:
              kind: {type: string, enum: [failed, overdue, changed, edited, due_time, missing, stale_input, unknown, doubled, older_rows, unknown_input]}
              text: {type: string}
              job: {type: string, description: "The ID of the job whose result is affected; may be empty."}
              dataset: {type: string, description: "The name of the input; may be empty."}
        last_write:
          oneOf: [{$ref: "#/components/schemas/DatasetAccess"}, {type: "null"}]
        writers: {type: array, items: {type: string}, description: Job IDs.}
        readers: {type: array, items: {type: string}, description: Job IDs.}
        parts: {type: array, items: {type: string}, description: "The names of the tables behind a view, or of the written datasets that a pattern or folder matches."}
    DatasetAccess:
      type: object
      required: [action, job, job_name, run, due_time, step, time, rows, mode]
      additionalProperties: false
      properties:
        action: {type: string, enum: [read, write]}
        job: {type: string, description: The job ID. The job may have been removed.}
        job_name: {type: string}
        run: {type: string, description: The run ID. The run may have expired.}
        due_time: {type: string}
        step: {type: string}
        time: {type: number, description: "When a read began or a write was committed, in seconds since the epoch."}
        rows: {type: [integer, "null"]}
        mode: {type: string, description: "How it was written, such as `replace`, `append` or `upsert`; may be empty."}
    Refresh:
      type: object
      required: [id, state, steps, left_out]
      additionalProperties: false
      properties:
        id: {type: string, description: Empty if it has not started.}
        state: {type: string, enum: [planned, running, succeeded, failed]}
        steps:
          type: array
          description: The runs, in order; a job has one for each of its stale days. A step is skipped if one that it depends on has not succeeded.
          items:
            type: object
            required: [job, name, due_time, reason, datasets, after, effects, parameters, run, state, error]
            additionalProperties: false
            properties:
              job: {type: string}
              name: {type: string}
              due_time: {type: string}
              reason: {type: string}
              datasets: {type: array, items: {type: string}, description: The labels of the stale datasets that it writes.}
              after: {type: array, items: {type: string}, description: The IDs of the plan's jobs that it depends on.}
              effects: {type: array, items: {type: string}, description: "What it repeats, such as `appends to orders`. A job with effects needs confirmation."}
              parameters: {type: object, description: "The job's current parameters, overlaid by those that the stale run's trigger or caller supplied."}
              run: {type: string, description: The run ID; empty until it is queued.}
              state: {type: string, enum: [planned, running, succeeded, failed, cancelled, skipped]}
              error: {type: string}
        unknown: {type: array, items: {type: string}, description: The labels of the chosen datasets whose state was unknown when it was planned.}
        left_out:
          type: array
          description: The affected jobs that do not run, or that skip days which they have appended.
          items:
            type: object
            required: [job, name, reason]
            additionalProperties: false
            properties:
              job: {type: string}
              name: {type: string}
              reason: {type: string}
