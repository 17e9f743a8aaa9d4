"""Flows that a model writes in Python: describes the node methods, and executes the code."""

import linecache
import traceback
from typing import Any

from vgd_kernel.features.assistants.flow_tools import unknown_type
from vgd_kernel.features.jobs.notebook.deferred_schedules import (
    DeferredSchedule,
    deferring_schedules,
)
from vgd_kernel.model.errors import FlowError, UnknownNodeError
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.notebook.node_methods import method_names, signature_text
from vgd_kernel.services.base_client import request_value
from vgd_kernel.toolkit.builder.names import resolve_type

_FILE = "<flow code>"


def describe_method(type: str) -> dict[str, str]:
    """Return the signature and the help of the method that adds a node of a type."""
    flow = Flow()
    names = {type: name for name, type in method_names(flow.registry, Flow, chained=False).items()}
    try:
        name = names.get(resolve_type(flow.registry, type))
    except UnknownNodeError:
        if flow.registry.failure(type):  # the error says why the type did not load
            raise
        keywords = {known: cls.spec.tags for known, cls in flow.registry.shown.items()}
        raise unknown_type(type, keywords) from None
    if name is None:
        raise FlowError(f'The node type "{type}" has no method. Use flow.add("{type}", …).')
    method = getattr(flow, name)
    return {"signature": " ".join(signature_text(method).split()), "help": method.__doc__}


def execute(code: str) -> dict[str, Any]:
    """Run code, and return its ``flow`` and ``schedules``, or its ``error``. A job calls this."""
    linecache.cache[_FILE] = len(code), None, code.splitlines(keepends=True), _FILE  # for python(f)
    namespace: dict[str, Any] = {"__name__": "flow_code"}
    try:
        program = compile(code, _FILE, "exec", dont_inherit=True)
        with deferring_schedules() as schedules:
            exec(program, namespace)  # noqa: S102 - the tool's purpose
        if not isinstance(flow := namespace.get("flow"), Flow):
            return {"error": 'The code has no variable flow. Assign flow = vgd.Flow("name").'}
        return {"flow": flow._shareable().entries(), "schedules": _plans(flow, schedules)}
    except (Exception, SystemExit) as error:  # noqa: BLE001 - the boundary of the model's code
        frames = [f for f in traceback.extract_tb(error.__traceback__) if f.filename == _FILE]
        lines = [*traceback.format_list(frames), *traceback.format_exception_only(error)]
        return {"error": "".join(lines).strip()}


def _plans(flow: Flow, schedules: list[DeferredSchedule]) -> list[Any]:
    if any(schedule.subject is not flow for schedule in schedules):
        raise FlowError(
            "The code can schedule only its own flow, with flow.schedule(). Use the tool "
            "schedule_flow for another file."
        )
    names = [schedule.plan["name"] for schedule in schedules]
    if len(names) > 1 and (not all(names) or len(set(names)) < len(names)):
        raise FlowError("The code schedules the flow several times. Give each call its own name=.")
    return [request_value(schedule.plan) for schedule in schedules]
