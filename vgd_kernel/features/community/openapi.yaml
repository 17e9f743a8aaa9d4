paths:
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
