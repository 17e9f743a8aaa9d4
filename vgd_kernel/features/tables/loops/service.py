"""The `Loops` service, through which a *for each* node reaches the engine."""

from __future__ import annotations

import asyncio
from dataclasses import asdict, replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine.loops import RunningLoop
from vgd_kernel.features.tables.loops.refusals import refusals
from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.step_progress import StepProgress
from vgd_kernel.toolkit.values.serialize import to_jsonable

if TYPE_CHECKING:
    from vgd_kernel.features.tables.loops.driver import Round
    from vgd_kernel.features.tables.nodes.for_each import ForEach


class LoopService:
    """Implements `vgd_kernel.features.tables.model.Loops`."""

    def handler(self, ctx: Context, node: ForEach) -> Receive:
        progress = StepProgress("items")
        latest: list[Round] = []

        async def work(msg: Message) -> None:
            from vgd_kernel.features.tables.loops.driver import Round  # imports pandas

            loop = RunningLoop(ctx)
            try:
                for id, cause, remedy in refusals(loop.flow, loop.configs):
                    if id == ctx.id:
                        raise FlowError(f"{cause}. {remedy}")
                round = Round(node, ctx, loop, await node.items(ctx, msg), progress)
                latest[:] = [round]
                await round.run(msg)
            except FlowError as error:
                ctx.status("red", "ring", error.seen[:80])
                raise
            for end in loop.shape.ends:
                await ctx.shared(end)(round, msg)
            round.tables.clear()
            if not loop.shape.ends and (failure := round.failure()):
                raise failure

        def describe(start: int = 0, count: int = 200) -> list[Any]:
            records = latest[0].records[start : start + count] if latest else []
            return [to_jsonable(asdict(replace(record, data=None))) for record in records]

        async def close() -> None:
            await asyncio.gather(*(task for round in latest for task in round.closing))

        ctx.share(progress)
        ctx.offer("items", describe, reads=True)
        ctx.on_close(close)
        return ctx.parallel(work, at_once=1)
