"""The task that a Dask worker does for a node."""

from __future__ import annotations

from typing import Any

from vgd_kernel.services.heavy.pickling import Packed, pack
from vgd_kernel.services.heavy.work import load_work, perform
from vgd_kernel.system import patches


def perform_task(work: bytes, value: Packed, *, arrow: bool) -> Packed:
    """Do a packed piece of work; futures and Dask collections in its result are computed here.

    They may be the result, or properties of the message that is.

    Args:
        work: The packed function.
        value: What it gets.
        arrow: Who waits for the result has pyarrow.

    Raises:
        NoArrowError: The value is one for a worker with pyarrow.
        Exception: Whatever the work raises.
    """
    if not patches.runs.users:  # a plain Dask worker, rather than one in the user's kernel
        patches.isolate_tls_errors()
    given = value.open()
    return Packed(*pack(_computed(perform(load_work(work), given)), arrow=arrow))


def _computed(result: Any) -> Any:
    items = result if type(result) is dict else {"": result}
    lazy = {key: item for key, item in items.items() if _is_lazy(item)}
    if not lazy:
        return result
    ready = dict(zip(lazy, _compute(list(lazy.values())), strict=True))
    return {**result, **ready} if items is result else ready[""]


def _is_lazy(value: Any) -> bool:
    import dask
    from distributed import Future

    return isinstance(value, Future) or dask.is_dask_collection(value)


def _compute(lazy: list[Any]) -> list[Any]:
    """Compute on the whole cluster, or on this worker alone where it may not send tasks."""
    import dask
    from distributed import get_worker, worker_client

    from vgd_kernel.services.security.dask_roles import has_roles

    if has_roles(get_worker().security):
        return list(dask.compute(*lazy, scheduler="threads"))
    with worker_client() as client:
        return list(client.gather(client.compute(lazy)))
