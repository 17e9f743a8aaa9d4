"""Records what pandas code does, without changing what it does.

`rewrite` wraps the expressions of a cell in calls of `taps`, which return their values unchanged.
Each operation therefore still runs in the user's frame, with its own line and columns. A loop has
a watched and an original body, and chooses at each turn. The body of a function is left alone; for
one call at a time, it borrows a rewritten copy from `twins`.

pandas warns about chained assignment by counting references, so no strong reference to a user's
object outlives a tap. `values` makes the copies, and follows objects by weak references. Code that
is not watched can change a table, so a table is compared with its snapshot whenever it is used.

- `recorder`: turns values into steps. `snapshots`: their copies, within the memory limit.
- `cells`: replaces the steps of a cell that runs again. `files`: the files that pandas opens.
- `frames`: the running statements, and the limits on functions and loops.
- `missed`: notices what runs out of sight. `sources`: the text of the project's code.
- `kernel`: watches an IPython shell. `programs`: runs a script or a notebook.
"""
