"""Runs the JavaScript of nodes in V8 isolates, using mini-racer.

Simple function bodies are translated to Python and never get here. The others share one isolate per
run; js-yaml, sax and moment have another. A function that uses a module runs the same prelude in a
restricted Node.js process (`vgd_kernel.services.nodejs.functions`). Without Node.js, `modules`
provides the common modules in the isolate.

- `mini_racer`: creates isolates. `direct` and `portable_isolate`: the two ways to call one (`v8`).
- `watchdog`: terminates direct calls that exceed their time or memory limit.
- ``portable_isolate.js`` and ``realms.js``: emulate for `portable_isolate` what only the C++
  interface has.
"""

from vgd_kernel.services.javascript.mini_racer import MiniRacerFactory

__all__ = ("MiniRacerFactory",)
