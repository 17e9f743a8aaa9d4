paths:
  /canvases:
    get:
      summary: List the canvases that you have open in JupyterLab.
      operationId: listCanvases
      x-permission: flows:read
      responses:
        "200":
          description: The canvases.
          content:
            application/json:
              schema:
                type: object
                required: [canvases]
                additionalProperties: false
                properties:
                  canvases: {type: array, items: {type: object, required: [id, title], properties: {id: {type: string}, title: {type: string}}}}
        "403": {$ref: "#/components/responses/Refused"}
  /canvases/flow:
    get:
      summary: Get the flow on an open canvas, without secrets.
      operationId: getCanvasFlow
      x-permission: flows:read
      parameters:
        - {name: canvas, in: query, schema: {type: string}, description: The ID or title. Optional if only one canvas is open.}
      responses:
        "200":
          description: The flow with its pending proposal, and descriptions of its data.
          content:
            application/json:
              schema:
                type: object
                required: [nodes, selection, data, problems]
                additionalProperties: false
                properties:
                  nodes: {type: array, items: {type: object}}
                  selection: {type: array, items: {type: string}}
                  data: {type: array, items: {type: string}}
                  problems: {type: array, items: {type: string}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /canvases/edits:
    post:
      summary: Propose an edit on an open canvas, where the user accepts or rejects it.
      operationId: proposeCanvasEdit
      x-permission: flows:change
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                canvas: {type: string, description: The ID or title. Optional if only one canvas is open.}
                nodes: {type: array, items: {type: object}, description: Nodes to add or change.}
                remove: {type: array, items: {type: string}, description: IDs of nodes to remove.}
      responses:
        "200":
          description: The problems of the proposal.
          content:
            application/json:
              schema:
                type: object
                required: [problems]
                additionalProperties: false
                properties:
                  problems: {type: array, items: {type: string}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Refused"}
  /canvases/link:
    get:
      summary: Open the WebSocket over which a JupyterLab page answers for its canvases.
      operationId: openCanvasLink
      x-permission: flows:read
      responses:
        "101": {description: The WebSocket is open.}
        "403": {description: Not authenticated or not allowed.}
