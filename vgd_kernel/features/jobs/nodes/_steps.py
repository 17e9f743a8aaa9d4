"""Shared code of the workflow step nodes (notebook and job): joining inputs, and parameters.

``msg.steps`` maps the node id of each earlier step to its results, so a step can get any of them by
name. A step with several inputs waits for all of them: messages with a common origin share an id,
and the last key of ``steps`` identifies the sender.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from typing import Annotated, Any

from pydantic import BeforeValidator

from vgd_kernel.model import Context, Message, Receive, hidden_field, text_field, typed_field
from vgd_kernel.model.errors import ExpressionError, PlatformError
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import Form, hint
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.runtime.platform_context import platform
from vgd_kernel.model.services import RESUMED_SINCE, NotebookResult, StepMemory
from vgd_kernel.model.values.typed_inputs import compile_input, parse_json

Perform = Callable[[Message, dict[str, Any]], Awaitable[NotebookResult]]
"""Runs a step, given the message and the values that are available by name."""

MAX_WAITING = 1000
"""Maximum incomplete joins; the oldest is dropped, since a branch may have failed."""


def handler(ctx: Context, perform: Perform) -> Receive:
    """Return a step's handler, which joins its inputs, runs the step and sends the results."""
    last = _memory_of(ctx)
    gathering = _InputJoiner(ctx, last)
    turn = asyncio.Lock()

    async def receive(msg: Message) -> None:
        joined = gathering.take(msg)
        if joined is None:
            return
        async with turn:
            steps, payload = joined["steps"], joined.get("payload")
            last[ctx.id] = (str(joined.get("_msgid")), steps)
            offered = {name: value for results in steps.values() for name, value in results.items()}
            offered |= payload if isinstance(payload, dict) else {}
            try:
                done = await perform(joined, offered)
            except Exception:
                ctx.status("red", "dot", "failed")
                raise
            took = f"{done.duration_s:.1f} s"
            if done.cached:
                ctx.status("green", "ring", f"cached ({took})")
            else:
                ctx.status("green", "dot", took)
            joined["payload"] = done.results
            joined["run"] = {
                "output": str(done.output), "duration": done.duration_s, "cached": done.cached,
            }  # fmt: skip
            before = {id: results for id, results in steps.items() if id != ctx.id}
            joined["steps"] = {**before, ctx.id: done.results}
            ctx.send(joined)

    return receive


def _memory_of(ctx: Context) -> StepMemory:
    """Return the flow's step memory, or an empty one if the run has no such service."""
    try:
        return ctx.service(StepMemory)
    except PlatformError:
        return StepMemory()


class _InputJoiner:
    """Joins the messages of several upstream steps."""

    def __init__(self, ctx: Context, last: StepMemory) -> None:
        self._last = last
        self._ctx = platform(ctx)
        self._begins_here = ctx.env(RESUMED_SINCE) == "inf"
        self._waiting: dict[str, dict[str, Message]] = {}

    def take(self, msg: Message) -> Message | None:
        """Return the joined message with ``steps``, or None while inputs are missing."""
        steps = msg.get("steps")
        steps = dict(steps) if isinstance(steps, dict) else {}
        source, before = next(reversed(steps), ""), self._ctx.steps_before
        id = str(msg.get("_msgid"))
        last_id, known = self._last.get(self._ctx.id, ("", {}))
        again = id == last_id
        if source in before and len(before) > 1 and not again:
            return self._gather(id, source, before, msg)
        msg["steps"] = {**known, **steps} if again or self._begins_here else steps
        return msg

    def _gather(
        self, id: str, source: str, before: tuple[str, ...], msg: Message
    ) -> Message | None:
        arrived = self._waiting.setdefault(id, {})
        arrived[source] = msg
        missing = len(before) - len(arrived)
        if missing:
            self._ctx.status("yellow", "ring", f"waiting for {missing} more")
            if len(self._waiting) > MAX_WAITING:
                del self._waiting[next(iter(self._waiting))]
            return None
        del self._waiting[id]
        return _merged([arrived[step] for step in before])


def _merged(msgs: list[Message]) -> Message:
    """Merge messages, combining their steps and payloads."""
    merged: Message = {}
    for msg in msgs:
        for key in ("steps", "payload"):
            if isinstance(merged.get(key), dict) and isinstance(msg.get(key), dict):
                msg[key] = {**merged[key], **msg[key]}
        merged |= msg
    return merged


PARAMETERS_FORM: Form = {
    "parameters": hint(
        "Parameters", "Other parameters are filled by name from the payload and from earlier steps."
    ),
    "parameters.p": hint("Name"),
    "parameters.v": hint("=", type="str"),
}


class Value(Item):
    """One parameter: its name, and where its value comes from."""

    p: Text = text_field("", title="Parameter")
    v: Any = typed_field("", title="=", type_field="vt")
    vt: str = hidden_field("str")


def as_rows(parameters: Any) -> Any:
    """Return an object of parameters, or its JSON text, as rows; rows as they are.

    Raises:
        ValueError: A text that is not the JSON of an object.
    """
    if isinstance(parameters, str):
        try:
            parameters = parse_json(parameters) if parameters.strip() else {}
        except ExpressionError as error:
            raise ValueError(str(error)) from None
        if not isinstance(parameters, dict):
            raise ValueError(
                "the value is not an object; expected a JSON object with one value per parameter"
            )
    if not isinstance(parameters, dict):
        return parameters
    return [_row(str(name), value) for name, value in parameters.items()]


Values = Annotated[list[Value], BeforeValidator(as_rows)]
"""The field of a step that holds them."""


def _row(name: str, value: Any) -> dict[str, Any]:
    match value:
        case bool():
            return {"p": name, "v": str(value).lower(), "vt": "bool"}
        case int() | float():
            return {"p": name, "v": str(value), "vt": "num"}
        case str():
            return {"p": name, "v": value, "vt": "str"}
    import json

    return {"p": name, "v": json.dumps(value), "vt": "json"}


def compile_values(ctx: Context, rows: Iterable[Value]) -> Callable[[Message], dict[str, Any]]:
    """Return a function that evaluates the rows for a message, omitting missing values."""
    compiled = [(row.p, compile_input(row.v, row.vt, ctx)) for row in rows if row.p]

    def values(msg: Message) -> dict[str, Any]:
        evaluated = {name: evaluate(msg) for name, evaluate in compiled}
        return {name: value for name, value in evaluated.items() if value is not UNDEFINED}

    return values
