"""Distinguishes a clone from a device that has rebooted or moved, and stops the clone.

Both appear as a second link with the same key. A clone is proven only if the first link still
responds. Fingerprints merely identify which machine is the original.
"""

from __future__ import annotations

import asyncio
import contextlib

from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.devices.record import REMEDY
from vgd_kernel.model.errors import VgdError, WorkerLostError
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.system.tasks import awake_timeout, cancel_and_wait

ANSWER_S = 5.0
"""The ping timeout for the earlier link if the fingerprints match. A different machine must wait
until that link is lost."""

DISMISSAL_S = 20.0
"""Time for a clone to confirm that it stops."""


async def is_alive(link: Link, newcomer: WorkerCard) -> bool:
    """Return whether the process behind an earlier link is still running."""
    while not link.is_lost:
        try:
            async with awake_timeout(ANSWER_S if _looks_alike(link, newcomer) else DISMISSAL_S):
                await link.request("ping")
        except (TimeoutError, WorkerLostError):
            if _looks_alike(link, newcomer):
                return False
        except VgdError:  # an older worker answers that it does not know the request
            return True
        else:
            return True
    return False


def _looks_alike(link: Link, newcomer: WorkerCard) -> bool:
    return link.card.fingerprint == newcomer.fingerprint and not link.is_busy


async def evict(link: Link, original_source: str) -> None:
    """Stop a clone whose link is in use."""
    reason = (
        f"This worker is a clone: the identity of {link.card.name} belongs to another worker, at "
        f"{original_source}. Its disk was copied, or it was started twice. {REMEDY}"
    )
    link.doom = "it is a clone"
    try:
        with contextlib.suppress(TimeoutError):
            async with awake_timeout(DISMISSAL_S):
                await link.request("clone", reason=reason)
    except VgdError:
        if link.device is not None:
            link.device.report_refusal(reason)
    finally:
        link.abort()


async def refuse(link: Link, original_source: str) -> None:
    """Stop a clone whose link has just been opened."""
    reading = asyncio.ensure_future(link.run(lambda push: None, silent_after_s=DISMISSAL_S))
    try:
        await evict(link, original_source)
    finally:
        await cancel_and_wait(reading, ignore_errors=True)
