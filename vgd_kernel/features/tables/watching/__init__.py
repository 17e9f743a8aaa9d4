"""Watches the user's own pandas code, and shows it as a flow with every row accounted for.

Nothing is converted or patched. pandas runs the code once, in the user's namespace and frame, and
a recorder is handed the values of its expressions. Everything else is computed on demand from the
recorded copies. A flow's run does not import this package.

The canvas, saved outputs and a job's history all draw the same redacted summary in a read-only
editor, and only a live kernel answers the data panel. The toolbar's button asks for the output of
``vgd.watch()`` in a silent request, so no cell changes. A step refers to the steps that it really
read, even after their cell has run again, so a trace never mixes two runs. Python's audit events
reveal the files that pandas opens, also in code that is not watched.

- `steps`: the recorded steps and their operations, as plain data. `recording`: records them.
- `relations`: relates the rows of a step to those of its inputs. `findings`: facts about them.
- `summary`: a recording without cells, as JSON. `entries`: that summary as nodes of a canvas.
- `panel`: answers the data panel. ``vgd.watch`` and its canvas are in ``notebook.watch``.
"""
