"""Faults of nodes whose code imports a module that is not there.

Such a node has started, so nothing else would keep its flow from looking healthy. The fault ends
when the node sends a message, or when the module is installed.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from importlib import machinery
from importlib.util import find_spec
from pathlib import Path

from vgd_kernel.engine.running_node import RunningNode
from vgd_kernel.model.faults import Fault, FaultKind
from vgd_kernel.model.missing_imports import certain_imports, may_provide_modules, missing_module
from vgd_kernel.model.python_environment import Installation, python_sources


class MissingModules:
    """Tracks the faults of nodes whose code imports a module that is not installed.

    Such a node has started, so its flow would otherwise look healthy. The fault clears when the
    node sends a message, or when the module is installed.
    """

    def __init__(self) -> None:
        self._notes: dict[str, tuple[str, FaultKind, int, bool]] = {}

    def observe(self, node: RunningNode, error: str) -> None:
        """Record a node's error if it is about a missing module."""
        module, config = missing_module(error), node.plan.config
        if module and config and config.uses_folder():  # other nodes only relay such an error
            self._note(node, module, "interrupted")

    def predict(
        self, nodes: Iterable[RunningNode], folders: Iterable[Path], own: Installation | None
    ) -> None:
        """Find the nodes that would fail on their first message."""
        code = {node: each[0] for node in nodes if (each := python_sources(node.plan.entry))}
        if any(map(may_provide_modules, code.values())):
            return
        path = [*map(str, folders), *filter(None, (own.packages, own.modules) if own else ())]
        for node, source in code.items():
            is_checked = "import" in source and node.plan.entry.get("run_in") != "dask"
            for module in certain_imports(source) if is_checked and not any(node.sent) else ():
                if any(_has(folder, module) for folder in path):
                    if not own or module not in own.names:
                        break  # the flow's own module may extend the import path
                elif not _is_installed(module):
                    self._note(node, module, "not-started")
                    break

    def _note(self, node: RunningNode, module: str, kind: FaultKind) -> None:
        self._notes[node.id] = module, kind, sum(node.sent), _is_installed(module)

    def forget(self, node: str) -> None:
        """Drop the fault of a node that has stopped."""
        self._notes.pop(node, None)

    def faults(self, nodes: Mapping[str, RunningNode]) -> Iterator[Fault]:
        """Yield the faults that still apply."""
        for id, (module, kind, sent, was_installed) in tuple(self._notes.items()):
            node = nodes.get(id)
            if node is None or sum(node.sent) > sent or _is_installed(module) > was_installed:
                del self._notes[id]
            else:
                cause = f"ModuleNotFoundError: No module named {module!r}"
                yield Fault(id, node.type, node.name, kind, cause)


def _has(folder: str, module: str) -> bool:
    return any(Path(folder, module + suffix).exists() for suffix in ("", *machinery.all_suffixes()))


def _is_installed(module: str) -> bool:
    try:
        return find_spec(module) is not None
    except ValueError:  # it was imported without a spec
        return True
