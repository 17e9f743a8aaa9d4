"""Decides a run's state and whether it has succeeded, and collects its unhandled errors.

A flow is a *batch* if no node listens or repeats. A run fails if a node was skipped, could not
start or still waits for an input, or if an error reached neither a *catch* node nor a caller nor
code that read the logs. Disabled nodes and branches that were not taken do not count.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.node_names import display_name
from vgd_kernel.toolkit.python.code_analysis import with_import_advice
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.telemetry.events import LogRecord
from vgd_kernel.toolkit.telemetry.faults import Fault

State = Literal["ready", "running", "listening", "finished", "failed", "stopped"]

NOTHING_RAN = (
    "No node ran, because nothing sent a message. Start the flow with a source, such as an inject "
    "node that injects on start, or send it a message, as vgd run --inject NODE does."
)


@dataclass(frozen=True, slots=True)
class Failure:
    """One reason why a run does not succeed.

    Attributes:
        kind: The node was ``skipped``, has ``not-started``, had an ``error`` or is ``waiting`` for
            an input; or the entire run was ``empty``.
        node: The node ID, or empty for the entire flow.
        text: The reason, which names the node.
        name: The node's name for display, if it was skipped or has not started.
    """

    kind: Literal["skipped", "not-started", "error", "waiting", "empty"]
    node: str
    text: str
    name: str = ""

    @classmethod
    def of_fault(cls, fault: Fault) -> Failure:
        name = fault.label or display_name(fault.node, fault.name, fault.type)
        is_skipped = fault.kind == "left-out"
        return cls("skipped" if is_skipped else "not-started", fault.node, str(fault), name)

    @classmethod
    def of_error(cls, record: LogRecord) -> Failure:
        node = f'node "{record.name or record.node}": ' if record.node else ""
        return cls("error", record.node, node + redact(with_import_advice(record.text)))


@dataclass(frozen=True, slots=True)
class Verdict:
    """The state of a run, as people see it.

    Attributes:
        state: ``ready`` until something is sent; ``running`` while there is work; ``listening``
            while it is idle and a source can still send; else ``finished`` or ``failed``.
            A notebook's run that was stopped before it got that far is ``stopped``.
        failures: Why the run does not succeed, at most one for each node. A run that is still
            running or listening may have some already.
        duration_s: How long the latest work took.
    """

    state: State
    failures: tuple[Failure, ...]
    duration_s: float

    @property
    def reason(self) -> str:
        """The first failure and the number of others; empty if there is none."""
        more = f" (and {len(self.failures) - 1} more)" if len(self.failures) > 1 else ""
        return self.failures[0].text + more if self.failures else ""

    def to_json(self) -> dict[str, Any]:
        return {"state": self.state, "text": str(self), "reason": self.reason}

    def __str__(self) -> str:
        if self.state != "finished":
            return self.state.capitalize()
        minutes, seconds = divmod(round(self.duration_s), 60)
        took = f"{minutes} min {seconds} s" if minutes else f"{max(self.duration_s, 0.1):.1f} s"
        return f"Finished in {took}"


@dataclass(frozen=True, slots=True)
class RunFacts:
    """The facts about a run that its verdict depends on, apart from its errors.

    Attributes:
        is_busy: Work is in progress, or waits for a user.
        is_listening: A source that listens or repeats has started.
        has_run: A node has received or sent a message.
        has_startup_code: A node has run the user's code when it started.
        faults: The nodes that were skipped or could not start.
        waiting: For each node that waits for an input, by ID, a sentence that says so.
        duration_s: How long the latest work took.
        source_advice: How an unwired node could become a source, if one seems to be missing.
    """

    is_busy: bool
    is_listening: bool
    has_run: bool
    has_startup_code: bool
    faults: Sequence[Fault]
    waiting: Mapping[str, str]
    duration_s: float
    source_advice: str = ""


def decide(facts: RunFacts, errors: Iterable[LogRecord], *, is_final: bool = False) -> Verdict:
    """Return the verdict of a run.

    Args:
        errors: The errors that nothing has handled.
        is_final: Nothing more will be sent, not even by sources, so a run in which no node ran has
            failed.
    """
    is_listening = facts.is_listening and not is_final
    advice = f" {facts.source_advice}" if facts.source_advice else ""
    failures = {record.node: Failure.of_error(record) for record in errors}
    failures |= {fault.node: Failure.of_fault(fault) for fault in facts.faults}
    if not (failures or facts.is_busy or is_listening):  # after a failure, waiting is no news
        failures = {id: Failure("waiting", id, text + advice) for id, text in facts.waiting.items()}
    if is_final and not (failures or facts.is_busy or facts.has_run or facts.has_startup_code):
        failures[""] = Failure("empty", "", NOTHING_RAN + advice)
    state: State
    if facts.is_busy:
        state = "running"
    elif is_listening:
        state = "listening"
    elif failures:
        state = "failed"
    else:
        state = "finished" if facts.has_run or is_final else "ready"
    return Verdict(state, tuple(failures.values()), facts.duration_s)


class UnhandledErrors:
    """The first error of each node that nothing has handled.

    Attributes:
        records: The errors by node ID, oldest first.
        has_occurred: There was one, even if code has read it since.
        has_caller: Returns whether a caller is about to receive an error.
        on_acknowledged: Is called when errors have become handled.
    """

    def __init__(self) -> None:
        self.records: dict[str, LogRecord] = {}
        self.has_occurred = False
        self.has_caller: Callable[[LogRecord], bool] = lambda record: False
        self.on_acknowledged: Callable[[], None] = lambda: None

    def add(self, record: LogRecord) -> None:
        if record.node not in self.records and not self.has_caller(record):
            self.records[record.node], self.has_occurred = record, True

    def acknowledge(self) -> None:
        """Treat the errors so far as handled, because code has read them."""
        if self.records:
            self.records = {}
            self.on_acknowledged()
