"""Loads bundled npm libraries and Node.js globals into isolates.

The libraries are bundled when the package is built (``labextension/libraries``). Those that nodes
call from Python (js-yaml, sax, moment) run in one isolate for the whole process, which keeps
nothing between calls and never runs an author's code.
"""

from collections.abc import Callable
from functools import cache
from importlib.resources import files

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.services import JavaScript

CALL_S = 60.0
"""Longest call; js-yaml reads some 20 MB a second, so the isolate's memory runs out first."""

HOST_ERRORS = "const { Error, RangeError, TypeError } = __host.realms?.classes ?? globalThis;"
"""Where realms are emulated, this makes the errors of a script come from outside the functions."""

_ENTRY = """
  globalThis.libraries = {};
  __host.enter = text => {
    const [name, given] = JSON.parse(text);
    try {
      return JSON.stringify([true, libraries[name](...given)]);
    } catch (error) {
      return JSON.stringify([false, String(error?.message ?? error)]);
    }
  };
  0
"""


def _bundle(name: str) -> str:
    """Return a bundled script, to be evaluated for its effect.

    Raises:
        PlatformError: The package was not built.
    """
    path = files(__package__).joinpath("bundles", f"{name}.js")
    try:
        return f"{path.read_text('utf-8')};0"
    except FileNotFoundError:
        raise PlatformError(
            f"{path} is missing. Reinstall the package, or in a clone run: npm run build:libraries"
        ) from None


@cache
def part(name: str) -> str:
    """Return a part of Node.js's library; see `vgd_kernel.model.services.JavaScript.provide`."""
    if name == "modules":
        return f"(() => {{ {HOST_ERRORS}\n{_bundle(name)}\n}})();0"
    if name != "globals":
        return _bundle(name)
    scripts = []
    for folder in ("buffer", "util"):  # the files of a folder share one scope
        paths = sorted(files(__package__).joinpath("globals", folder).iterdir(), key=str)
        text = "\n".join(path.read_text("utf-8") for path in paths)
        scripts.append(f"(() => {{ 'use strict';{HOST_ERRORS}\n{text}\n}})();")
    return f"{''.join(scripts)}0"


def load_library(isolate: JavaScript, name: str) -> Callable[[bytes], bytes]:
    """Load a library unless the isolate has it, and return a function that calls it."""
    if isolate.evaluate("typeof libraries") == "undefined":
        isolate.evaluate(_ENTRY)
    if not isolate.evaluate(f"'{name}' in libraries"):
        isolate.evaluate(_bundle(name))
    call = b'["%s",%%s]' % name.encode()
    return lambda arguments: isolate.enter(call % arguments, timeout_s=CALL_S)
