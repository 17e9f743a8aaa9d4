"""What a person draws on the canvas of a notebook, stored in that notebook.

`Drawn` merges what the code builds with what was drawn (`edits`, `identity`). `Keeping` stores the
edits as a `record` in the notebook's metadata and in the flow's output, and as one of the `drafts`
until the notebook is saved. `ownership` decides which record belongs to a flow, given what the
kernel knows about its `notebook`. `canvas_file` reads the files that version 0.2.0 wrote.
"""
