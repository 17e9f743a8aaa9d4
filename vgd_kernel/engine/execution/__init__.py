"""The environment in which a node's code runs.

- `node_context`: a node's ``ctx``. `run_components`: the parts of the run behind it.
  `shared_state`: what nodes share. `sandbox_guard`: checks of paths and hosts.
- `handler_wrappers`: wrappers around handlers. `graph_steps`: nodes as steps of a graph. `hosts`:
  nodes that run in Node.js. `diagnosis`: the faults of a run. `message_ends`: calls whose message
  has left by an unwired output.
"""
