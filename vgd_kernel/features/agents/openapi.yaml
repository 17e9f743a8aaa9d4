paths:
  /offers/{name}/{path}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}, description: The deployment name.}
      - {name: path, in: path, required: true, schema: {type: string}, description: "The offer node's name and a subpath, such as `shipping/mcp`."}
    get:
      summary: Get a resource from a deployment's published tools, such as the agent card or OpenAPI document.
      operationId: readOffer
      x-permission: deployments:run
      responses:
        "200": {description: "The endpoint's response, which may be streamed. Other status codes are also passed through."}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
    post:
      summary: Call a deployment's published tools over MCP, A2A or HTTP, on whichever worker runs them.
      operationId: callOffer
      x-permission: deployments:run
      responses:
        "200": {description: "The endpoint's response, which may be streamed. Other status codes are also passed through."}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
    delete:
      summary: Delete a session, call or push notification address of a published endpoint.
      operationId: leaveOffer
      x-permission: deployments:run
      responses:
        "200": {description: "The endpoint's response, which may be streamed. Other status codes are also passed through."}
        "403": {$ref: "#/components/responses/Refused"}
        "404": {$ref: "#/components/responses/Refused"}
        "503": {$ref: "#/components/responses/Refused"}
