"""The task function that runs a node's code on a Dask worker."""

from typing import Any

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.cluster.card import up_to_date
from vgd_kernel.services.cluster.handshake import RELEASE, is_outdated
from vgd_kernel.services.heavy.pickling import Packed, pack
from vgd_kernel.services.heavy.work import folder_of_work, load_work, perform
from vgd_kernel.system import patches


def perform_task(work: bytes, value: Packed, *, arrow: bool, release: str) -> Packed:
    """Run the pickled function ``work`` on ``value``.

    Futures and Dask collections are computed here if they are the result or its top-level values.
    ``arrow`` says whether the caller has pyarrow, and ``release`` is the caller's version.

    Raises:
        PlatformError: This worker runs another release.
        NoArrowError: The value needs pyarrow, which this worker lacks.
        Exception: Whatever the function raises.
    """
    if is_outdated(release):
        raise PlatformError(
            f"A Dask worker runs VisualGridDev {RELEASE}, and the task is from {release}. Install "
            "the same version on all machines of the cluster."
        )
    if not patches.runs.users:  # a plain Dask worker, rather than one in the user's kernel
        patches.isolate_tls_errors()
    function = load_work(work)
    folder = folder_of_work(function)
    result = _computed(perform(function, value.open(folder)))
    return Packed(*pack(result, arrow=arrow, folder=folder))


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
    """Compute on the whole cluster, or locally if this worker may not submit tasks."""
    import dask
    from distributed import get_worker, worker_client

    from vgd_kernel.services.security.dask_roles import has_roles

    if has_roles(get_worker().security):
        return list(dask.compute(*lazy, scheduler="threads"))
    with worker_client() as client:
        identity = client.sync(client.scheduler.identity)
        usable = up_to_date(identity)
        workers = usable if len(usable) < len(identity["workers"]) else None
        return list(client.gather(client.compute(lazy, workers=workers)))
