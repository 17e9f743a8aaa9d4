"""Lets the editor list the calls that a running flow makes to agents, and retry failed ones.

Every result is a list, so that the results of a deployment's replicas can be concatenated.
"""

import inspect
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection import Inspection, ReadOnly


def attach(inspection: Inspection) -> None:
    """Register the queries, which collect results from each `routing.router.NodeCaller`."""
    run = inspection.running

    async def gather(name: str, **args: Any) -> list[Any]:
        rows: list[Any] = []
        for offers in tuple(run().shared_state.offers.values()):
            if name in offers:
                answer = offers[name].answer(**args)
                rows += await answer if inspect.isawaitable(answer) else answer
        return rows

    def newest(rows: list[dict[str, Any]], most: int) -> list[dict[str, Any]]:
        return sorted(rows, key=lambda row: row["time"])[-most:] if most > 0 else []

    async def recent(most: int = 200) -> list[dict[str, Any]]:
        """Return the last calls with their attempts, oldest first."""
        return newest(await gather("recent calls"), most)

    async def letters(most: int = 200) -> list[dict[str, Any]]:
        """Return the last dead letters, oldest first."""
        return newest(await gather("dead letters", most=most), most)

    async def again(ids: list[str] | None = None) -> list[str]:
        """Send dead letters again, all without ids; return the ids of those that were there."""
        return await gather("send letters again", ids=_checked(ids))

    async def drop(ids: list[str] | None = None) -> list[str]:
        """Forget dead letters, all without ids; return the ids of those that were there."""
        return await gather("drop letters", ids=_checked(ids))

    inspection.questions.add(
        {
            "calls.recent": ReadOnly(recent),
            "calls.letters": ReadOnly(letters),
            "calls.again": again,
            "calls.drop": drop,
        }
    )


def _checked(ids: Any) -> list[str] | None:
    if ids is None or (isinstance(ids, list) and all(isinstance(id, str) for id in ids)):
        return ids
    raise FlowError(f"Invalid IDs {ids!r:.80}; expected a list of dead letter IDs, or none.")
