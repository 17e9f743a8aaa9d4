"""Flows that a model writes in Python: describes the node methods, and executes the code."""

from __future__ import annotations

import linecache
import traceback
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.notebook.node_methods import method_names, signature_text
from vgd_kernel.toolkit.builder.names import resolve_type

_FILE = "<flow code>"


def describe_method(type: str) -> dict[str, str]:
    """Return the signature and the help of the method that adds a node of a type."""
    flow = Flow()
    names = {type: name for name, type in method_names(flow.registry, Flow, chained=False).items()}
    if (name := names.get(resolve_type(flow.registry, type))) is None:
        raise FlowError(f'The node type "{type}" has no method. Use flow.add("{type}", …).')
    method = getattr(flow, name)
    return {"signature": " ".join(signature_text(method).split()), "help": method.__doc__}


def execute(code: str) -> dict[str, Any]:
    """Run code, and return the entries of its ``flow``, or its ``error``. A job calls this."""
    linecache.cache[_FILE] = len(code), None, code.splitlines(keepends=True), _FILE  # for python(f)
    namespace: dict[str, Any] = {"__name__": "flow_code"}
    try:
        exec(compile(code, _FILE, "exec", dont_inherit=True), namespace)  # noqa: S102 - the tool's purpose
        if not isinstance(flow := namespace.get("flow"), Flow):
            return {"error": 'The code has no variable flow. Assign flow = vgd.Flow("name").'}
        return {"flow": flow._shareable().entries()}
    except (Exception, SystemExit) as error:  # noqa: BLE001 - the boundary of the model's code
        frames = [f for f in traceback.extract_tb(error.__traceback__) if f.filename == _FILE]
        lines = [*traceback.format_list(frames), *traceback.format_exception_only(error)]
        return {"error": "".join(lines).strip()}
