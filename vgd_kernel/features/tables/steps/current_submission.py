"""Finds the form submission that a step is processing."""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from vgd_kernel.model import Context
from vgd_kernel.toolkit.runtime.items import item_of
from vgd_kernel.toolkit.runtime.platform_context import platform

if TYPE_CHECKING:
    from vgd_kernel.features.tables.reports.pages.submission import Submission


def submission_of(ctx: Context) -> Submission | None:
    """Return the submission whose batch is running this node, if there is one."""
    batch = platform(ctx).batch
    return None if batch is None or item_of(ctx) else cast("Submission", batch.subject)
