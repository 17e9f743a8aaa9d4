"""Shared code of the workflow step nodes (notebook and job): their handler and parameters.

``msg.steps`` maps the node id of each earlier step to its results, so a step can get any of them by
name. Its last key identifies the step that sent the message.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import Annotated, Any

from pydantic import BeforeValidator

from vgd_kernel.features.jobs.nodes._joiner import InputJoiner, Request
from vgd_kernel.model import Context, Message, Receive, hidden_field, text_field, typed_field
from vgd_kernel.model.errors import ExpressionError, PlatformError
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import Form, hint
from vgd_kernel.model.message import RUN_IDS, UNDEFINED
from vgd_kernel.model.services import RESUMED_SINCE, NotebookResult, StepMemory
from vgd_kernel.toolkit.runtime.items import item_of
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.typed_inputs import compile_input, parse_json, with_exact_integer

Perform = Callable[[Message, dict[str, Any]], Awaitable[NotebookResult]]
"""Runs a step, given the message and the values that are available by name."""


def handler(ctx: Context, perform: Perform, rows: Sequence[Value]) -> Receive:
    """Return a step's handler, which joins its inputs, runs the step and sends the results."""
    last = memory_of(ctx)
    joiner = InputJoiner(ctx, _request(ctx, rows))
    begins_here = ctx.env(RESUMED_SINCE) == "inf"
    turn = asyncio.Lock()
    for row in (row for row in rows if row.vt == "str" and "${" in str(row.v)):
        ctx.log(
            f"The parameter {row.p!r} gets a text with ${{…}}, which was not replaced. Declare the "
            "variable on the tab. To use it inside a text, choose the type env (expr.env).",
            level="warn",
        )

    async def run(msg: Message) -> None:
        id, payload = str(msg.get("_msgid")), msg.get("payload")
        last_id, known = last.get(ctx.id, ("", {}))
        steps = (known if id == last_id or begins_here else {}) | _object(msg.get("steps"))
        msg["steps"], last[ctx.id] = steps, (id, steps)
        offered = {name: value for results in steps.values() for name, value in results.items()}
        item = item_of(ctx)
        for node in platform(ctx).upstream().values():
            for label in node.disabled:
                ctx.log(f"It runs without input from {label}, which is disabled.", level="warn")
        try:
            done = await perform(
                msg, offered | _object(payload) | dict(item.variables if item else {})
            )
        except Exception:
            ctx.status("red", "dot", "failed")
            raise
        took = f"{done.duration_s:.1f} s"
        took = f"cached ({took})" if done.cached else took
        if done.warning:
            ctx.status("yellow", "dot", f"{done.warning} · {took}")
        else:
            ctx.status("green", "ring" if done.cached else "dot", took)
        msg["payload"] = done.results
        msg["run"] = {
            "output": str(done.output), "duration": done.duration_s, "cached": done.cached,
        }  # fmt: skip
        before = {id: results for id, results in steps.items() if id != ctx.id}
        msg["steps"] = {**before, ctx.id: done.results}
        joiner.run_id = done.run_id or str(done.output)
        msg[RUN_IDS] = {**_object(msg.get(RUN_IDS)), ctx.id: joiner.run_id}
        ctx.send(msg)

    async def receive(msg: Message) -> None:
        id = str(msg.get("_msgid"))
        joiner.active.append(id)
        try:
            due = await joiner.take(msg, is_repeat=id == last.get(ctx.id, ("",))[0])
            for joined in due:
                try:
                    async with turn:
                        await run(joined)
                except Exception as error:
                    if joined is due[-1]:
                        raise
                    ctx.error(error, joined)
        finally:
            joiner.active.remove(id)

    return receive


def memory_of(ctx: Context) -> StepMemory:
    """Return the flow's step memory, or an empty one if the run has no such service."""
    try:
        return ctx.service(StepMemory)
    except PlatformError:
        return StepMemory()


def _object(value: Any) -> dict[str, Any]:
    return value if isinstance(value, dict) else {}


def _request(ctx: Context, rows: Iterable[Value]) -> Request:
    values = compile_values(ctx, [row for row in rows if row.vt in ("msg", "jsonata")])
    return lambda msg: {
        **_object(msg.get("payload")),
        **values(msg),
        "msg.notebook": msg.get("notebook"),
        "msg.job": msg.get("job"),
    }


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
    """Convert a dict of parameters, or its JSON text, to rows; return rows unchanged.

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
    compiled = [
        (row.p, compile_input(with_exact_integer(row.v, row.vt), row.vt, ctx))
        for row in rows
        if row.p
    ]

    def values(msg: Message) -> dict[str, Any]:
        evaluated = {name: evaluate(msg) for name, evaluate in compiled}
        return {name: value for name, value in evaluated.items() if value is not UNDEFINED}

    return values
