"""The editor of a served flows file: the notebook's canvas as a page below the admin root.

The draft, including typed credentials, stays in the browser until it is deployed. Each canvas
request goes through the admin API and its guards; the WebSocket only carries frames.
`admin.editor_page` has the routes, and imports this package when the first editor connects.

- `backend`: the request handlers, and the permission that each needs.
- `drafts`: converts between the flows of the runtime and those of the canvas.
- `feed`: sends state and live frames to the open editors.
- `viewer`: inspects the run of one process.
"""
