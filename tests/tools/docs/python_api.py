"""The reference of what ``import vgd_kernel`` gives."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from typing import Any

from docs.docstrings import markdown
from docs.tables import heading

import vgd_kernel
from vgd_kernel.features.deployments.notebook.deployment import Deployment
from vgd_kernel.features.history.notebook.run_history import RunHistory
from vgd_kernel.features.jobs.notebook.job import Job
from vgd_kernel.notebook.live_run import LiveRun
from vgd_kernel.notebook.node_ref import NodeRef
from vgd_kernel.toolkit.builder.symbols import Symbol

RETURNED = (NodeRef, LiveRun, Job, RunHistory, Deployment)
"""Types that users get from methods instead of importing them."""


def pages() -> Iterator[tuple[str, str]]:
    """Yield the file name and the text."""
    parts = [
        "# Python API",
        "These are the names in `vgd_kernel`, followed by the types that their methods return. The "
        "kernel *VGD (Python 3)* imports the package as `vgd`. The methods that add nodes are "
        "listed under [Nodes](nodes/index.md).",
    ]
    public = {name: getattr(vgd_kernel, name) for name in vgd_kernel.__all__}
    for name, found in (public | {cls.__name__: cls for cls in RETURNED}).items():
        parts += [heading(2, "python", name), markdown(found.__doc__ or "")]
        if name == "col":
            parts.append("Its methods are listed under [Formula functions](formulas.md).")
        elif isinstance(found, Symbol):
            owner = "msg.payload" if name == "msg" else name
            parts += [method(owner, *each) for each in methods(type(found))]
        elif inspect.isclass(found):
            parts += [method(name, *each) for each in methods(found)]
        else:
            parts.insert(-1, f"```python\n{signature(name, found)}\n```")
    yield "python.md", "\n\n".join(parts) + "\n"


def methods(cls: type[Any]) -> Iterator[tuple[str, Any]]:
    """Yield the public methods and properties of a class, with those that it has of ours."""
    for name, value in inspect.getmembers(cls):
        plain = inspect.getattr_static(cls, name)
        ours = getattr(value, "__module__", None) or getattr(
            getattr(value, "fget", None), "__module__", ""
        )
        if not name.startswith("_") and str(ours).startswith("vgd_kernel") and value.__doc__:
            yield name, plain if isinstance(plain, property) else value


def method(owner: str, name: str, found: Any) -> str:
    """Return the text about a method or property."""
    text = f"{name}" if isinstance(found, property) else signature(name, found)
    title = heading(3, "python", f"{owner} {name}", f"{owner}.{name}")
    return f"{title}\n\n```python\n{text}\n```\n\n{markdown(found.__doc__ or '')}"


def signature(name: str, function: Any) -> str:
    """Return how a function is called, without ``self``."""
    found = inspect.signature(function)
    parameters = [each for each in found.parameters.values() if each.name != "self"]
    found = found.replace(parameters=parameters)
    text = f"{name}{found}".replace("'", "")
    return text if len(text) <= 90 else text.replace("(", "(\n    ", 1).replace(", ", ",\n    ")
