"""Tracks the changes made on a notebook's canvas, and stores them in that notebook.

`canvas_merge` merges what the code builds with the canvas `edits`, matching nodes by
`identity`. `rewiring` and `spacing` adapt edits to changed code; `overrides` describes them. The
`store` saves the edits as a `record` in the notebook's metadata and the flow's output, and in
`drafts` until the notebook is saved. `ownership` decides which record belongs to a flow, given the
running `notebook` and its `contents`, and `migrations` reads other formats. `flow_edits` is the
API. `vgd_kernel.notebook.cells` writes edits into code.
"""
