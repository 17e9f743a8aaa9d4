"""The protocols through which a node reuses a result from an earlier run on the canvas.

Every node still starts, receives and sends as in a full run. A node whose work is a pure function
declares that by handing it to `reuse_of`, with all that the result depends on besides its config:

    reuse = reuse_of(ctx, self)
    table = await asyncio.to_thread(reuse, lambda: sort(rows), inputs=rows)

Nodes that do not, such as code, SQL and requests, always run. So do all nodes in a run without the
service `Results`: deployments, jobs, and scripts.
"""

from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import Any, Protocol, TypeVar

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.node import Node

ResultT = TypeVar("ResultT")


class Reuse(Protocol):
    """Returns the result of some work, or a copy of the last one if nothing has changed since."""

    def __call__(
        self,
        work: Callable[[], ResultT],
        *,
        inputs: Any = None,
        reads: Callable[[], Iterable[Path]] = tuple,
        writes: Path | None = None,
        is_pure: Callable[[ResultT], bool] = ...,
    ) -> ResultT:
        """Return the result; call it in a thread, since it compares and copies whole tables.

        Args:
            work: Computes the result, which consists of plain values and pandas tables.
            inputs: The values that it depends on; they are compared by content.
            reads: Returns the local files that it reads. If that raises, the work is done.
            writes: The file that it writes. The work is done unless that is as it was left.
            is_pure: Decides from a result whether the same inputs would give it again.
        """


class Results(Protocol):
    """The service that keeps results from run to run."""

    def compute(self, node: str, config: Node, work: Callable[[], Any], **depends: Any) -> Any:
        """Do what `Reuse` describes, for the node with this id and config."""


def reuse_of(ctx: Context, config: Node, *, shares_tables: bool = False) -> Reuse:
    """Return the `Reuse` of a node; without the service, it just does the work.

    Args:
        ctx: The node's context.
        config: Its settings, on which the result depends.
        shares_tables: The result is a tuple whose tables may share memory with the cache. The node
            must not change them, and must send them through the tables feature's `hand_over`.
    """
    results = _results_of(ctx)
    if results is None:
        return always_compute
    return partial(results.compute, ctx.id, config, shares_tables=shares_tables)


def keeps_results(ctx: Context) -> bool:
    """Return whether a node's run caches results for later runs."""
    return _results_of(ctx) is not None


def _results_of(ctx: Context) -> Results | None:
    try:
        return ctx.service(Results)  # type: ignore[type-abstract]  # by protocol
    except PlatformError, KeyError:
        return None


def always_compute[ResultT](work: Callable[[], ResultT], **depends: Any) -> ResultT:
    """Do the work; the `Reuse` of a run that keeps no results."""
    return work()
