"""Tells a step that replaces a file or a table whether its rows are only an increment.

A job never reads a record again once its watermark has passed it, so replacing what an earlier run
has stored would lose that run's records.
"""

import contextlib
import hashlib

from vgd_kernel.model import Context
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.watermarks import RunWatermarks, WatermarkLog


class Replacements:
    """The targets of one step that gets the rows of an incremental load. Its methods block."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = platform(ctx)
        self._log: WatermarkLog | None = None
        with contextlib.suppress(PlatformError, KeyError):  # the run is not a job's
            self._log = ctx.service(WatermarkLog)

    def must_be_new(self, name: str) -> bool:
        """Return False in a first load, which has all records, and for a target of this run."""
        if self._log is None:
            return False
        run, upstream = self._log.read(), self._ctx.upstream()
        has_watermark = any(not each.node or each.node in upstream for each in run.stored.values())
        return has_watermark and _key(name) not in run.files

    def claim(self, name: str) -> None:
        """Let this run replace a target that it creates, as in a retry."""
        if self._log:
            self._log.add(RunWatermarks(files=[_key(name)]))


def _key(name: str) -> str:
    return hashlib.sha256(name.encode()).hexdigest()  # a URL may contain a password
