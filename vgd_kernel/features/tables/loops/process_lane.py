"""The side of a child process that runs a loop's items; `places.OwnProcess` sends the requests."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from importlib import import_module
from pathlib import Path
from typing import Any, Self

from vgd_kernel.engine import RunOptions
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.engine.loops import Body, Lane, Outcome, RunningLoop, Task
from vgd_kernel.equipment import runtime_services, with_dataset_log
from vgd_kernel.model import Node, installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import strings_in
from vgd_kernel.services.run_record import APPENDS_VARIABLE
from vgd_kernel.settings import whole_environment
from vgd_kernel.toolkit.runtime.append_log import AppendLog
from vgd_kernel.toolkit.runtime.folders import current
from vgd_kernel.toolkit.security.confinement import TRUSTED, Policy
from vgd_kernel.toolkit.security.redaction import as_typed, conceal, note_references
from vgd_kernel.toolkit.telemetry.events import Event
from vgd_kernel.toolkit.values.serialize import to_unredacted


@dataclass(frozen=True, slots=True)
class Order:
    """All that another process needs to open a lane like those of the run.

    Attributes:
        types: The body's node types that the run's own process has defined.
        snapshot: A copy of the run's context.
        appends: The settings of the job's `AppendLog`; None outside of jobs.
        secrets: Those in the body and its variables, which that process must mask too.
        typed_fields: The references to secrets that a field was typed with, by its value.
    """

    body: Body
    name: str
    environment: Mapping[str, str]
    policy: Policy
    types: tuple[type[Node], ...]
    snapshot: Mapping[str, Any]
    appends: Mapping[str, bool] | None
    secrets: Sequence[str]
    typed_fields: Mapping[str, str]

    @classmethod
    def of(cls, loop: RunningLoop, body: Body) -> Self:
        """Describe a run.

        Raises:
            FlowError: The body cannot run in several processes.
        """
        run, options = loop.run, loop.run.options
        configs = [loop.configs[x["id"]] for x in body.entries if x["id"] in loop.configs]
        if any(x.spec.calls_services and not x.spec.config for x in configs) and any(
            x.has_budget for x in configs
        ):
            raise FlowError(
                "Other processes cannot count against the budget of a chat model. Use "
                'run_in="thread", where at_once still overlaps the requests.'
            )
        used = {type(config) for config in configs}
        log: Any = options.services.get(AppendLog)
        is_job = log is not None and log.is_job
        parameters = dict(loop.batch.parameters) if loop.batch else {}
        texts = set(strings_in([*body.entries, dict(options.environment), parameters]))
        return cls(
            body,
            options.name,
            options.environment,
            options.services.get(Policy, TRUSTED),
            tuple(each for each in run.registry.added.values() if each in used),
            run.snapshot() | {"states": {}, "entries": {}},
            {"is_strict": log.is_strict, "is_nested": log.is_nested} if is_job else None,
            [secret for text in texts for secret in to_unredacted(text)[1]],
            {text: typed for text in texts if (typed := as_typed(text)) != text},
        )


class ProcessLane:
    """A lane with its own event loop and services. Its methods block."""

    def __init__(self, order: Order) -> None:
        for secret in order.secrets:
            conceal(secret)
        for text, typed in order.typed_fields.items():
            note_references(text, typed)
        registry = installed().copy()
        for each in order.types:
            registry.add(each, replace=True)
        services: dict[type, Any] = {**runtime_services(), Policy: order.policy}
        import_module("pandas")  # now, or a step's thread and the first task would both import it
        if order.appends is not None and (file := whole_environment().get(APPENDS_VARIABLE)):
            services[AppendLog] = AppendLog.of_job(Path(file), **order.appends)
        options = RunOptions(
            name=order.name,
            services=services,
            environment=order.environment,
            node_time_limit_s=None,
            counts_by_deploy=False,
            snapshot=order.snapshot,
            folder=current.folder if isinstance(current.folder, RunFolder) else None,
        )
        self._events: list[Event] = []
        self._runner = asyncio.Runner()
        self._lane = Lane(order.body, self._events.append)
        self._runner.run(self._lane.open(registry, with_dataset_log(options)))

    def run(self, task: Task) -> tuple[Outcome, list[Event]]:
        self._events.clear()
        outcome = self._runner.run(self._lane.run(task))
        return replace(outcome, exception=None, replaced=list(task.item.replaced)), self._events

    def close(self) -> None:
        self._runner.run(self._lane.engine.stop())


_lanes: list[ProcessLane] = []
"""The only lane of this process."""


def serve(request: Order | Task | None) -> object:
    """Open the lane, run an item in it, or close it."""
    if isinstance(request, Order):
        _lanes.append(ProcessLane(request))
    elif request is None:
        _lanes[0].close()
    else:
        return _lanes[0].run(request)
    return None
