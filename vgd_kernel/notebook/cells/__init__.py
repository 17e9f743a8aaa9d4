"""Keeps a notebook's cells and its canvas in sync, by writing canvas edits into the code.

`recorder` notes the building calls while cells run, and `call_locations` finds them in the `text`.
`replay` builds the flow that any version of that text describes, without running the user's code.
`writer` changes the text until its replay equals what the canvas wants, with the edits of `fields`,
`nodes`, `wires` and `sources`; `editor` verifies each one, and `writer` then cleans up. `program`
is the API for all this.
"""
