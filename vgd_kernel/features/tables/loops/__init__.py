"""Loops: *for each* runs the steps after it for each item, and *collect* appends their results.

The core finds a loop's body (`model.document.loops`), and runs it as one batch for each item in a
*lane* (`engine.loops`). This package decides what the items are, and what becomes of them:

- `items`: the items of values, rows, groups and files, and their values as variables.
- `refusals`: the bodies that cannot run. `writes`: the items that would overwrite each other.
- `service`: the handler of *for each*, which runs a `driver.Round` for each message.
- `driver`: hands the items to ``at_once`` places, and keeps their records and results.
- `places`: where items run. `process_lane` is the other side of a process, and `dask_worker` that
  of `dask_place`.
- `repeats`: the items that need not run again, after a failure or with ``reuse``.
- `results`: the table of *collect*.

**A new place** implements `places.Place`, and gets an entry in `places.PLACES` and a choice in the
node's ``run_in``. It receives the `Body` once, and then one `Task` at a time, for which it returns
an `Outcome`. All three can be pickled.

**An item's record and result** pass through `driver.Round.finish`, and only items that are still
``waiting`` run. `repeats` calls that with the stored outcomes, before the first item runs.
`Item.key` identifies an item in every attempt.

**The canvas** gets ``items`` in the status of *for each*: ``total``, ``counts`` by state, and
``states``, the states of the first 200. The node answers the query ``items`` with their records,
which stay in `SharedRunState.items` after the run. `Plan.loops` has the nodes of each body.
`item_data` records the inner tables of the first and the failed items, and `ShownData` gives the
data panel those of the chosen one.
"""
