"""Dispatches a run's events, statuses and errors to observers and listening nodes."""

import logging
import traceback
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.reporting.readiness import Readiness
from vgd_kernel.engine.reporting.routing import MAX_CATCHES, Routing
from vgd_kernel.engine.reporting.tracer import Tracer
from vgd_kernel.engine.reporting.verdict import UnhandledErrors
from vgd_kernel.engine.scheduling.clock import Clock
from vgd_kernel.model.document.node_names import display_name
from vgd_kernel.model.errors import FlowError, Problem, ThrownError
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.telemetry.events import (
    Event,
    LoggedValue,
    LogLevel,
    LogRecord,
    Origin,
    StatusChanged,
    StatusFill,
    StatusShape,
)

logger = logging.getLogger(__name__)

STACK_FRAMES = 6
"""The number of innermost stack frames in ``msg.error.stack``, which are the node's own."""

Observer = Callable[[Event], None]

Completed = Callable[[RunningNode, Message, str | BaseException | None], None]
"""Called when a node completes a message or fails on it."""

OnError = Callable[[str, str, str | BaseException, Message | None, bool], None]
"""Called with the ID of the failed node, the ID of the node it belongs to (`Routing.author`), the
error, the message if there is one, and whether a catch node handled it."""


class Reports:
    """Passes the reports of nodes to observers and to catch and status nodes.

    Attributes:
        statuses: The last status of each node that has set one.
        unhandled: The errors that fail the run.
        completed: Called when a node finishes a message, while there are hooks.
        caught: Called with each error that a catch node handled.
        uncaught: Called with each error about a message that no catch node handled.
        on_error: Called with each error of a node, before it is logged.
        failing: An additional error callback for each graph step, by node ID.
        tracer: The run's tracer, while tracing is on.
        handled: Returns the message being handled, or None.
    """

    def __init__(self, clock: Clock, routing: Routing) -> None:
        self._clock = clock
        self._observers: tuple[Observer, ...] = ()
        self.completed: Completed | None = None
        self.caught: list[Callable[[str, Message], None]] = []
        self.uncaught: list[Callable[[str, Message], None]] = []
        self.on_error: list[OnError] = []
        self.failing: dict[str, Callable[[str | BaseException, Message], None]] = {}
        self.statuses: dict[str, StatusChanged] = {}
        self.started = False  # as in Node-RED, status nodes get nothing during startup
        self.routing = routing
        self.unhandled = UnhandledErrors()
        self.readiness = Readiness(clock.now)
        self.tracer: Tracer | None = None
        self.handled: Callable[[], Message | None] = lambda: None

    @property
    def shows_debug(self) -> bool:
        return any(getattr(observer, "wants_debug", True) for observer in self._observers)

    def observe(self, observer: Observer) -> Callable[[], None]:
        """Pass every event to an observer; return an unsubscribe function.

        An observer whose ``wants_debug`` is false gets debug messages only if another wants them.
        """
        self._observers = (*self._observers, observer)

        def forget() -> None:
            self._observers = tuple(o for o in self._observers if o is not observer)

        return forget

    def publish(self, event: Event) -> None:
        """Pass an event to all observers; an exception in one does not affect the others."""
        for observer in self._observers:
            try:
                observer(event)
            except Exception:
                logger.exception("A run observer failed on %s", type(event).__name__)

    def log(
        self,
        node: RunningNode | None,
        level: LogLevel,
        text: str,
        msg: Message | None = None,
        *,
        is_partial: bool = False,
    ) -> None:
        id, name = (node.id, node.display_name) if node is not None else ("", "")
        msgid = str(msg.get("_msgid", "")) if msg is not None else ""
        origin = Origin.of(msg or (self.handled() if node is not None else None))
        record = LogRecord(level, id, text, msgid, self._clock.time(), origin, name, is_partial)
        if level == "error":
            self.unhandled.add(record)
        self.publish(record)
        if level == "error" and not self._observers:
            logger.error("%s: %s (msg %s)", node or "run", text, msgid)

    def crash(self, owner: object, error: Exception) -> None:
        """Fail the run for an exception that ended a task outside of a node's own code."""
        logger.error("A task of %s crashed", owner, exc_info=error)
        self.log(None, "error", f"Internal error in a task of {owner}: {error_text(error)}")

    def notify_error(
        self,
        failed: str,
        author: str,
        error: str | BaseException,
        msg: Message | None,
        is_caught: bool = False,
    ) -> None:
        for call in self.on_error:
            call(failed, author, error, msg, is_caught)

    def problem(self, problem: Problem) -> None:
        """Log why a node was left out."""
        self.notify_error(problem.node, problem.node, problem.finding, None)
        name = problem.label or display_name(problem.node, problem.name, problem.type)
        time_s = self._clock.time()
        self.publish(LogRecord("error", problem.node, problem.finding, "", time_s, name=name))
        if not self._observers:
            logger.error("%s", problem)

    def error(self, node: RunningNode, error: str | BaseException, msg: Message | None) -> None:
        """Pass an error to the catch nodes in scope, or else log it."""
        if node.retrier is not None and node.retrier.take_failure(error, msg):
            return
        if self.tracer is not None:
            self.tracer.fail(node, error_text(error), msg)
        failed, node = node.id, self.routing.author(node)
        node.errors += 1
        if self.completed is not None and msg is not None:
            self.completed(node, msg, error)
        text = error_text(error)
        if "ModuleNotFoundError" in text:
            self.readiness.missing_modules.observe(node, text)
        if msg is None:
            self.notify_error(failed, node.id, error, None)
            self.readiness.observe_error(node, text, is_starting=node.target is None)
        else:
            if node.id in self.failing:
                self.failing[node.id](error, msg)
            shown = error.named if isinstance(error, ThrownError) else text
            is_caught = self.routing.error(node, {"message": shown, **_details(error)}, msg)
            self.notify_error(failed, node.id, error, msg, is_caught)
            if is_caught:
                for call in self.caught:
                    call(f"{node}: {text}", msg)
                return
            if self.routing.count_catches(node, msg) >= MAX_CATCHES:
                for _ in range(self.routing.levels(node)):  # each refuses it
                    self.log(node, "warn", "Message exceeded maximum number of catches", msg)
            for call in self.uncaught:
                call(f"{node}: {text}", msg)
        text = LoggedValue.of(text, getattr(error, "logged_value", None))
        self.log(node, "error", text, msg, is_partial=getattr(error, "is_partial", False))

    def status(
        self,
        node: RunningNode,
        fill: StatusFill,
        shape: StatusShape,
        text: str,
        details: Mapping[str, Any],
    ) -> None:
        """Set the status of a node; all empty clears it."""
        changed = StatusChanged(node.id, fill, shape, text, self._clock.time(), details)
        if self.tracer is not None:
            changed = replace(changed, origin=Origin.of(self.handled()))
        self.statuses[node.id] = changed
        self.readiness.observe_status(node, fill, shape, text)
        self.publish(changed)
        named = {"fill": fill, "shape": shape, "text": text}
        shown = {**{k: v for k, v in named.items() if v and k not in details}, **details}
        if self.started:
            self.routing.status(node, shown)

    def count(self, node: RunningNode, amounts: Mapping[str, float]) -> None:
        totals = node.measured().totals
        for name, amount in amounts.items():
            totals[name] = totals.get(name, 0) + amount
        if self.tracer is not None:
            self.tracer.count(node, amounts)

    def forget_status(self, node: RunningNode) -> None:
        """Clear the status of a node that is removed, or stops with its subflow instance.

        As in Node-RED, observers are notified but status nodes are not.
        """
        self.statuses.pop(node.id, None)
        if self._observers:
            self.publish(StatusChanged(node.id, "", "", "", self._clock.time(), {}))


def _details(error: str | BaseException) -> dict[str, Any]:
    """Return an exception's code, cause and stack; a `FlowError` must supply its own stack."""
    details: dict[str, Any] = {}
    if isinstance(error, BaseException):
        code = getattr(error, "code", None)
        if isinstance(code, (str, int)) and code != "":
            details["code"] = code
        if not isinstance(error, FlowError):
            details["stack"] = "".join(traceback.format_exception(error, limit=-STACK_FRAMES))
        elif stack := getattr(error, "stack", ""):
            details["stack"] = stack
        if hasattr(error, "cause"):
            details["cause"] = error.cause
    return details
