"""Keeps etcd small, and makes it writable again when it has reached its quota all the same."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Sequence

from vgd_kernel.features.servers import log
from vgd_kernel.features.servers.errors import EtcdRefusedError
from vgd_kernel.features.servers.etcd import Etcd

SPARE_ENTRIES = 5000
"""Entries retained for an unreachable server; replaying more is slower than a snapshot."""

ROOMY_BYTES = 256 * 2**20
"""Above this size (the quota is 2 GB), no entries are retained for unreachable servers."""

logger = logging.getLogger(__name__)


def trim_log(etcd: Etcd, applied: Sequence[int]) -> None:
    """Delete the entries that are no longer needed, given each server's applied index."""
    size = int(etcd.call("maintenance/status", {}).get("dbSizeInUse", 0))
    _trim(etcd, applied, spare=SPARE_ENTRIES if size < ROOMY_BYTES else 0)


def make_room(etcd: Etcd, applied: Sequence[int]) -> None:
    """Trim the log, defragment the local member and clear its alarm; every server does this."""
    logger.warning("etcd is full; trimming its log and compacting its file")
    _trim(etcd, applied, spare=0)
    own = etcd.ask(etcd.addresses[0], "maintenance/defragment", {}, slowness=60)
    member = own.get("header") or etcd.ask(etcd.addresses[0], "maintenance/status", {})["header"]
    request = {"action": "DEACTIVATE", "memberID": member["member_id"], "alarm": "NOSPACE"}
    etcd.call("maintenance/alarm", request)


def is_full(error: Exception) -> bool:
    """Tell whether a write was refused because of the quota."""
    return isinstance(error, EtcdRefusedError) and "space exceeded" in str(error)


def _trim(etcd: Etcd, applied: Sequence[int], *, spare: int) -> None:
    with contextlib.suppress(EtcdRefusedError):  # nothing has happened since the last compaction
        log.trim(etcd, log.trim_point(applied, spare=spare))
