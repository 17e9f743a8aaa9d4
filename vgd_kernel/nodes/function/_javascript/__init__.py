"""Runs the JavaScript of function nodes; `function.start_javascript` chooses where.

- `simple`: translated to Python (`translation`, `operators`), until a message needs V8
- `isolate`: in the flow's V8 isolate, with `lookahead` for messages that are not consecutive
- `sidecar`: in the Node.js sidecar, for code that imports modules
- `confined`: in its own restricted process, under a sandbox policy

`code` and `analysis` prepare and analyze the source. `bridge` and `host` carry values and calls
between Python and JavaScript. `mirror`, `replicas` and `references` keep context values consistent
on both sides.
"""

HAS_NODES = False
