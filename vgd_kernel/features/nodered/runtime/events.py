"""Logs the events of a runtime's runs, and dispatches them to observers."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.errors import Problem, group_by_package
from vgd_kernel.services.telemetry.logs import LEVELS, about
from vgd_kernel.toolkit.telemetry.events import Event, LogRecord, StatusChanged

if TYPE_CHECKING:
    from vgd_kernel.features.nodered.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

_SEVERITIES = {"error": logging.ERROR, "warning": logging.WARNING}

Observer = Callable[[Event], None]
NoticeObserver = Callable[[str, Mapping[str, Any]], None]


class RuntimeEvents:
    """Observes every run of a runtime.

    Attributes:
        refusal: Why strict mode last refused to start the flows.
    """

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self.refusal: tuple[Problem, ...] = ()
        self._observers: tuple[Observer, ...] = ()
        self._debug_wanted: tuple[Callable[[], bool], ...] = ()
        self._notices: tuple[NoticeObserver, ...] = ()

    @property
    def wants_debug(self) -> bool:
        """Whether an observer wants debug messages; they are never logged."""
        return any(wants_debug() for wants_debug in self._debug_wanted)

    def observe(
        self, observer: Observer, *, debug: Callable[[], bool] = lambda: True
    ) -> Callable[[], None]:
        """Subscribe to the events of all runs; return a function that unsubscribes.

        ``debug`` returns whether debug messages are currently wanted, since each costs a copy.
        """
        self._observers = (*self._observers, observer)
        self._debug_wanted = (*self._debug_wanted, debug)

        def forget() -> None:
            self._observers = tuple(o for o in self._observers if o is not observer)
            self._debug_wanted = tuple(d for d in self._debug_wanted if d is not debug)

        return forget

    def observe_notices(self, observer: NoticeObserver) -> None:
        """Subscribe to the runtime's own notifications, as an ID and a payload."""
        self._notices = (*self._notices, observer)

    def notify(self, id: str, payload: Mapping[str, Any]) -> None:
        """Publish a ``runtime-state`` or ``runtime-deploy`` notification."""
        for observer in self._notices:
            observer(id, payload)

    def refused(self, problems: Iterable[Problem]) -> None:
        """Report that nothing was started, and which types are missing."""
        self.refusal = tuple(problems)
        types = dict.fromkeys(p.type for p in self.refusal if p.code == "unknown-type")
        text = {"state": "stop", "error": "missing-types", "type": "warning"}
        shown = {**text, "text": "notification.warnings.missing-types", "types": list(types)}
        self.notify("runtime-state", shown)

    def __call__(self, event: Event) -> None:
        if isinstance(event, LogRecord):
            extra = about(event.to_json())
            logger.log(LEVELS[event.level], "%s%s", self._name(event.node), event.text, extra=extra)
        self._dispatch(event)

    def _dispatch(self, event: Event) -> None:
        for observer in self._observers:
            observer(event)

    def log_problems(self, problems: Iterable[Problem]) -> None:
        """Log a run's problems, except those that the nodes report themselves."""
        for problem in group_by_package(problems):
            if problem.code not in ("config", "engine"):
                logger.log(_SEVERITIES[problem.severity], "%s", problem)

    def stopped(self, nodes: Iterable[str]) -> None:
        """Clear the statuses of nodes that a deployment stopped."""
        for id in nodes:
            self._dispatch(StatusChanged(id, "", "", "", 0.0))

    def _name(self, id: str) -> str:
        if not id:
            return ""
        run = self._runtime.run
        plan = run.plan_of(id) if run is not None else None
        entry = self._runtime.entry(id) if plan is None else plan.entry
        return f"[{id}] " if entry is None else f"[{entry['type']}:{entry.get('name') or id}] "
