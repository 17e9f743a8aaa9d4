"""The fitness node, which defines the metrics that evaluate a deployed flow."""

import math
from numbers import Real
from typing import Any, Literal

from pydantic import Field

from vgd_kernel.model import UNDEFINED, Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import NumberText, checked
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.expressions import Language, compile_expression

Measure = Literal["errors", "latency", "cpu", "memory", "cost", "value"]

_LARGEST = 1e100
"""Squares of larger values, added up, would be infinite."""

_VALUE = {"measure": ("value",)}


class Fitness(Node):
    """Defines the metrics that evaluate a deployed flow in rollouts, A/B tests and health checks.

    | Measure | What is counted | Limit |
    | --- | --- | --- |
    | Errors | Errors of all nodes, caught ones too | % of messages |
    | Latency | Messages that spend longer than the limit in a node | ms; 5 % may exceed it |
    | CPU | Time that the nodes compute | ms per message |
    | Memory | Contexts, node states and queues | MB |
    | Cost | What models charge | per message |
    | Value | The mean of an expression; true is 1, false is 0 | the worst mean allowed |

    *Value* needs a wire: it evaluates each message that arrives and passes it on unchanged. A
    result that is missing or null is not counted. An expression that fails never stops a message;
    the node and the rollout report the error. The other measures cover the whole flow and need no
    wire.

    A new revision is rolled back when it is worse than the old one by more than the *tolerance*, or
    exceeds a *limit* that the old one met. A running flow that exceeds a limit is *unhealthy*, and
    the alert `VgdFlowUnhealthy` fires after a minute. Errors are compared in every rollout, also
    without this node.
    """

    spec = NodeSpec(
        type="fitness",
        category="common",
        color="#A6BBCF",
        icon="gauge",
        reaches="evaluates Python in the flow's process (JSONata is allowed)",
        reaches_if="_evaluates_python",
        labels=(Label("fitness: {measure}"),),
        keeps=True,
        forwards=True,
        tags=("canary", "rollout", "a/b test", "health", "slo", "kpi", "judge"),
        form={
            "measure": hint(
                labels={
                    "errors": "Errors (% of messages)",
                    "latency": "Latency (ms in a node)",
                    "cpu": "CPU (ms per message)",
                    "memory": "Memory (MB)",
                    "cost": "Cost (per message)",
                    "value": "Value of an expression",
                }
            ),
            "language": hint(
                labels={"jsonata": "JSONata", "python": "Python"}, when=_VALUE, half=True
            ),
            "better": hint(when=_VALUE, half=True),
            "expression": hint(
                description=(
                    "A number or boolean for each message: payload.total in JSONata, "
                    "msg.payload.total in Python."
                ),
                when=_VALUE,
            ),
            "limit": hint(
                description="In the measure's unit. The flow is unhealthy beyond this limit."
            ),
            "tolerance": hint(
                description="How much worse than the old revision a new one may be.",
                when={"measure": ("errors", "latency", "cpu", "cost", "value")},
            ),
        },
    )

    measure: Measure = Field(default="errors", title="Measure")
    language: Language = Field(default="jsonata", title="Language")
    expression: str = text_field("payload", title="Expression")
    better: Literal["higher", "lower"] = Field(default="higher", title="Better is")
    limit: NumberText = text_field("", title="Limit")
    tolerance: float = Field(default=25, ge=0, le=1000, title="Tolerance (%)")

    @checked
    def _check(self) -> Fitness:
        if self.measure in ("latency", "memory") and self.bound is None:
            raise ValueError(f"the limit is {self.limit!r}; a number, which {self.measure} needs")
        if self.measure == "latency" and not 1 <= (self.bound or 0) <= 60_000:
            raise ValueError(f"the limit is {self.limit!r}; 1 to 60000 milliseconds")
        if self.measure != "value" and (self.bound or 0) < 0:
            raise ValueError(f"the limit is {self.limit!r}; 0 or more")
        if self.measure == "value":
            try:
                compile_expression(self.expression, self.language)
            except ExpressionError as error:
                raise ValueError(str(error)) from None
        return self

    @property
    def bound(self) -> float | None:
        """The limit as a number; None without one."""
        try:
            number = float(self.limit)
        except ValueError:
            return None
        return number if math.isfinite(number) else None

    @property
    def _evaluates_python(self) -> bool:
        return (self.measure, self.language) == ("value", "python")

    def start(self, ctx: Context) -> Receive:
        """Add the value of each message to the node's totals."""
        if self.measure != "value":
            return ctx.send
        send, count = ctx.send, platform(ctx).count
        failure = ""
        ctx.offer("failure", lambda: failure, reads=True)

        def fail(error: Exception) -> None:
            nonlocal failure
            count({"failures": 1})
            if not failure:
                failure = f"{type(error).__name__}: {error}"[:200]
                ctx.status("red", "ring", "expression failed")
                ctx.log(f"The fitness expression failed: {failure}", level="warn")

        try:
            evaluate = compile_expression(self.expression, self.language)
        except ExpressionError as error:
            fail(error)
            return send

        def receive(msg: Message) -> None:
            try:
                value = _number(evaluate(msg))
            except Exception as error:  # noqa: BLE001 - measuring must not harm the flow
                fail(error)
            else:
                if value is not None:
                    count({"values": 1, "sum": value, "squares": value * value})
            send(msg)

        return receive


def _number(result: Any) -> float | None:
    if result is UNDEFINED or result is None:
        return None
    if getattr(result, "shape", None) == ():  # NumPy booleans are not `Real`
        result = result.item()
    if not isinstance(result, Real) or not abs(float(result)) < _LARGEST:
        raise TypeError(f"the result must be a finite number or a boolean, but got {result!r:.60}")
    return float(result)
