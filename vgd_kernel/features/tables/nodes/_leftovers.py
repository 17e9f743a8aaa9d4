"""Reports data that a node still holds when its job ends."""

from __future__ import annotations

import contextlib
from collections.abc import Callable

from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.nodes._table import counted
from vgd_kernel.model import Context
from vgd_kernel.model.errors import PlatformError


def warn_of_leftovers(ctx: Context, count: Callable[[], int], noun: str, advice: str) -> None:
    """Warn at the end of a job; this is no error, since a branch may send nothing on purpose."""

    def check() -> None:
        with contextlib.suppress(PlatformError):  # a run without the service is no job
            if count() and ctx.service(Publishing).run_folder:  # type: ignore[type-abstract]
                held = counted(count(), noun)
                ctx.log(f"The job ended with {held} still waiting here. {advice}", level="warn")

    ctx.on_close(check)
