"""Serves live reports and forms to people without Jupyter.

Every page is the same HTML document (`shell`), which contains nothing of the flow, and one
WebSocket (`app`). The password, the data, uploads and downloads all travel over that socket. A page
therefore needs no cookie, works in the sandbox of a proxy, and has one place that checks access.

The gateway, the server's proxy and a hub only relay the document and the socket. A form's
submissions take turns in the listening run, whose steps restart before each one
(`engine.lifecycle.batches`).

- `broadcast`: sends the changes of a live report to all its viewers.
- `form_page`: a form's side of the socket. `fields`: parses entries. `submission`: holds results.
- `form_runs`: runs submissions through the flow.
- `page_node`: the base class of the nodes that serve a page.
"""
