"""The machinery that table steps share. Start with `step`, which has their base class.

- A step writes pandas code for a `table`, and `interpreter` runs it. `code_tree` parses that code,
  and `helper_source` copies the functions that it calls into an exported script.
- `columns`, `integers`, `joins`, `summaries` and `text_order` generate code for several steps.
- `unreadable` refuses the text cells that a calculation cannot read.
- `sort_fields`, `summary_fields` and `type_fields` are parts of several forms.
- `frames` makes a DataFrame of a payload. `handover` sends Arrow columns to table nodes, and Python
  objects to all others. `planning` leads to the lazy queries over large files.
- `reads` says what a result depends on, and `row_relations` how its rows relate to the input's.
- `warnings` reports problems, `file_rows` names their rows, and `warned_cells` has their cells.
- `join_gaps` tracks the empty cells of unmatched join rows, and `gap_notes` passes them on.
- `sources` starts a reader without wires, and `function_step` runs a user's function as a step.
- `matcher` groups the tables of several inputs, and `waiting_tables` keeps them through restarts.
- `current_submission` finds the form submission that a step is processing.
"""
