"""Tracks whether started nodes are ready or have a fault, such as a missing module.

A node can report this with ``ctx.report_starting``, ``report_ready`` and ``report_fault``. For a
node that never does, such as one from another package, it is inferred:

- An error without a message is a fault of a source that has not sent anything yet. During startup
  it is also a fault of a config node, and of a node that ends up without a handler.
- A source or config node whose background task raises has a fault.
- A node without an input has a fault while its status is red. After its first message only a red
  ring counts, which is how Node-RED shows "disconnected"; a red dot is often just a value.
- A source is starting while its status says "connecting", and for `GRACE_S` after it starts a
  background task.

An inferred fault clears when the node sends a message or sets a status that is not red or yellow.
Nothing here runs per message: counters are compared when faults are requested.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from importlib import machinery
from importlib.util import find_spec
from pathlib import Path

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.toolkit.python.code_analysis import (
    certain_imports,
    may_provide_modules,
    missing_module,
)
from vgd_kernel.toolkit.python.environment import Installation, python_sources
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.telemetry.events import shown_status
from vgd_kernel.toolkit.telemetry.faults import START_LIMIT_S, Fault, FaultKind

GRACE_S = 1.0
"""Time for a source that does not report its readiness to fail; a refusal takes milliseconds."""

MAX_CAUSE_CHARS = 2000
"""The maximum length of a cause, because workers send their faults with every heartbeat."""


@dataclass(frozen=True, slots=True)
class _Note:
    """The state of a node that is not ready.

    Attributes:
        sent: For an inferred note, the number of messages that the node had sent; else None.
        is_grace: The node is assumed to be ready after `GRACE_S`.
    """

    kind: FaultKind
    cause: str
    since_s: float
    sent: int | None = None
    is_grace: bool = False


class Readiness:
    """Collects the readiness of one run's nodes. Use it only on the run's loop."""

    def __init__(self, now: Callable[[], float] = lambda: 0.0) -> None:
        """Begin with every node ready; ``now`` returns monotonic seconds."""
        self._now = now
        self.missing_modules = MissingModules()
        self._notes: dict[str, _Note] = {}
        self._hosted: dict[str, _Note] = {}
        self._on_loaded: Callable[[], None] | None = None
        self._reporting: set[str] = set()
        self._has_worked: set[str] = set()
        self._sent_before: dict[str, int] = {}

    # Reported by nodes

    def starting(self, node: str, text: str) -> None:
        """Note that a node is starting; a node with a fault keeps it while it tries again."""
        if node not in self._reporting:
            self._reporting.add(node)
            self._notes.pop(node, None)
        self._notes.setdefault(node, _Note("starting", text, self._now()))

    def ready(self, node: str) -> None:
        self._reporting.add(node)
        self._has_worked.add(node)
        self._notes.pop(node, None)

    def fault(self, node: str, cause: str) -> None:
        self._reporting.add(node)
        kind: FaultKind = "interrupted" if node in self._has_worked else "not-started"
        self._notes[node] = _Note(kind, cause, self._now())

    # Reported by the host of a community node, in addition to the node's inferred state

    def loading(self, node: str, text: str) -> None:
        self._hosted[node] = _Note("starting", text, self._now())

    def loaded(self, node: RunningNode, failure: str) -> None:
        """Note that a host has started a node, or why it does not run it."""
        if failure:
            self._hosted[node.id] = _Note("left-out", failure, self._now())
        elif self._hosted.pop(node.id, None) is not None and _only_sends(node):
            self.observe_task(node)
        if self._on_loaded is not None:
            self.when_loaded(self._on_loaded)

    def when_loaded(self, call: Callable[[], None]) -> None:
        """Call back once Node.js has started all its nodes; replaces any earlier callback."""
        is_loading = any(note.kind == "starting" for note in self._hosted.values())
        self._on_loaded = call if is_loading else None
        if not is_loading:
            call()

    # Inference

    def observe_error(self, node: RunningNode, text: str, *, is_starting: bool) -> None:
        if is_starting or (_only_sends(node) and not self._has_sent(node)):
            self._infer(node, text)

    def observe_start(self, node: RunningNode, *, has_handler: bool) -> None:
        """Clear an error from a node's ``start`` if the node handles messages anyway."""
        note = self._notes.get(node.id)
        is_error = note is not None and note.sent is not None and note.kind != "starting"
        if is_error and has_handler and not _only_sends(node):
            del self._notes[node.id]

    def observe_task(self, node: RunningNode) -> None:
        """Record that a node spawned a background task while starting."""
        if is_source(node) and node.id not in self._reporting:
            grace = _Note(
                "starting", "it has just started", self._now(), _sent(node), is_grace=True
            )
            self._notes.setdefault(node.id, grace)

    def observe_crash(self, node: RunningNode, text: str) -> None:
        """Record the exception that ended a background task."""
        config = node.plan.config
        if config is not None and (config.spec.config or is_source(node)):
            self._infer(node, text)

    def observe_status(self, node: RunningNode, fill: str, shape: str, text: str) -> None:
        if node.id in self._reporting:
            return
        if fill not in ("red", "yellow") and "connecting" not in text.lower():
            note = self._notes.get(node.id)
            if note is not None and (fill == "green" or not note.is_grace):
                del self._notes[node.id]
            if fill == "green":
                self._has_worked.add(node.id)
        elif _only_sends(node):
            note, shown = self._current(node), shown_status(text)
            has_fault = note is not None and note.kind != "starting"
            if fill != "red":
                if "connecting" in text.lower() and (note is None or note.is_grace):
                    self._notes[node.id] = _Note("starting", shown, self._now(), _sent(node))
            elif not has_fault and (shape != "dot" or not self._has_sent(node)):
                self._infer(node, shown or "its status is red")

    def _infer(self, node: RunningNode, cause: str) -> None:
        if node.id in self._reporting:
            return
        has_worked = node.id in self._has_worked or self._has_sent(node)
        kind: FaultKind = "interrupted" if has_worked else "not-started"
        self._notes[node.id] = _Note(kind, cause, self._now(), _sent(node))

    def _has_sent(self, node: RunningNode) -> bool:
        return _sent(node) > self._sent_before.get(node.id, 0)

    # Cleanup and queries

    def forget(self, node: RunningNode) -> None:
        """Forget a stopped node; its counters continue if it restarts."""
        self._notes.pop(node.id, None)
        self._hosted.pop(node.id, None)
        self._reporting.discard(node.id)
        self.missing_modules.forget(node.id)
        self._has_worked.discard(node.id)
        if sent := _sent(node):
            self._sent_before[node.id] = sent

    def faults(self, nodes: Mapping[str, RunningNode]) -> Iterator[Fault]:
        """Yield the faults of running nodes, oldest first."""
        for id in self._hosted | self._notes:
            node = nodes.get(id)
            if node is None or (note := self._hosted.get(id) or self._current(node)) is None:
                self._notes.pop(id, None)
                continue
            kind, cause = note.kind, redact(note.cause)[:MAX_CAUSE_CHARS]
            if kind == "starting" and self._now() - note.since_s > START_LIMIT_S:
                kind = "not-started"
                cause = f"it was not ready after {START_LIMIT_S:g} s and is still trying ({cause})"
            yield Fault(id, node.type, node.name, kind, cause, node.display_name)
        yield from self.missing_modules.faults(nodes)

    def _current(self, node: RunningNode) -> _Note | None:
        """Return a node's note, unless a sent message or elapsed time has invalidated it."""
        note = self._notes.get(node.id)
        if note is None or (note.sent is not None and _sent(node) > note.sent):
            return None
        return None if note.is_grace and self._now() - note.since_s > GRACE_S else note


def is_source(node: RunningNode) -> bool:
    """Return whether a node brings messages into its flow."""
    config = node.plan.config
    return config is not None and bool(node.plan.wires) and config.is_source()


def _only_sends(node: RunningNode) -> bool:
    """Return whether a node has no input, so that its status and errors are about itself."""
    config = node.plan.config
    if config is None or config.spec.inputs or config.spec.hears:
        return False
    return not config.spec.config and not config.spec.hidden


def _sent(node: RunningNode) -> int:
    return sum(node.sent)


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

    def predict(self, nodes: Iterable[RunningNode], folder: Path, own: Installation | None) -> None:
        """Find the nodes that would fail on their first message."""
        code = {node: each[0] for node in nodes if (each := python_sources(node.plan.entry))}
        if any(map(may_provide_modules, code.values())):
            return
        path = [str(folder), *filter(None, (own.packages, own.modules) if own else ())]
        for node, source in code.items():
            is_checked = "import" in source and node.plan.entry.get("run_in") != "dask"
            if not is_checked or any(node.sent):
                continue
            for module in certain_imports(source):
                if any(_has(entry, module) for entry in path):
                    if not own or module not in own.names:
                        break  # the flow's own module may extend the import path
                elif not _is_installed(module):
                    self._note(node, module, "not-started")
                    break

    def _note(self, node: RunningNode, module: str, kind: FaultKind) -> None:
        self._notes[node.id] = module, kind, sum(node.sent), _is_installed(module)

    def forget(self, node: str) -> None:
        self._notes.pop(node, None)

    def faults(self, nodes: Mapping[str, RunningNode]) -> Iterator[Fault]:
        for id, (module, kind, sent, was_installed) in tuple(self._notes.items()):
            node = nodes.get(id)
            if node is None or sum(node.sent) > sent or _is_installed(module) > was_installed:
                del self._notes[id]
            else:
                cause = f"ModuleNotFoundError: No module named {module!r}"
                yield Fault(id, node.type, node.name, kind, cause, node.display_name)


def _has(folder: str, module: str) -> bool:
    return any(Path(folder, module + suffix).exists() for suffix in ("", *machinery.all_suffixes()))


def _is_installed(module: str) -> bool:
    try:
        return find_spec(module) is not None
    except ValueError:  # it was imported without a spec
        return True
