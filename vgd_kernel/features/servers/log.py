"""The replicated transaction log in etcd, and its compaction.

``log/INDEX`` holds one transaction, and ``head`` the last index. An entry is written only if
``term`` is unchanged since its writer was elected, which fences off a deposed leader.
"""

import contextlib
import json
import logging
import secrets
import zlib
from base64 import b64decode, b64encode
from collections.abc import Sequence
from typing import Any, NamedTuple

from vgd_kernel.features.servers import etcd as steps
from vgd_kernel.features.servers import log
from vgd_kernel.features.servers.errors import EtcdRefusedError, NotLeaderError
from vgd_kernel.features.servers.etcd import Etcd, Outcome
from vgd_kernel.features.servers.membership import Address
from vgd_kernel.system.sqlite import Statement, UnwritableError

HEAD, TERM = "head", "term"

MAX_ENTRY_BYTES = 16 * 2**20
"""The limit for one compressed transaction; a context value is at most 8 MB."""

BYTES_PER_TIMEOUT = 2**19
"""A request gets one additional timeout period per this many bytes."""

BATCH = 200
"""The entries read per request; reduced after a timeout."""

_MARK_BYTES = 16


class Tail(NamedTuple):
    """The index of the last entry, and a batch of entries by index."""

    head: int
    entries: dict[int, bytes]


def encode(statements: Sequence[Statement]) -> bytes:
    """Encode a log entry, with a random prefix by which its writer recognizes it.

    Raises:
        UnwritableError: It is too large.
    """
    text = json.dumps(statements, default=lambda data: [b64encode(data).decode("ascii")])
    entry = secrets.token_bytes(_MARK_BYTES) + zlib.compress(text.encode(), 1)
    if len(entry) > MAX_ENTRY_BYTES:
        raise UnwritableError(
            f"The change is {len(entry) / 2**20:.0f} MB compressed, which exceeds the limit of "
            f"{MAX_ENTRY_BYTES // 2**20} MB with several servers. Split it. Nothing was changed."
        )
    return entry


def decode(entry: bytes) -> list[Statement]:
    def value(item: Any) -> Any:
        return b64decode(item[0]) if isinstance(item, list) else item

    return [
        Statement(
            sql,
            {name: value(item) for name, item in values.items()}
            if isinstance(values, dict)
            else [value(item) for item in values],
            changed_rows,
        )
        for sql, values, changed_rows in json.loads(zlib.decompress(entry[_MARK_BYTES:]))
    ]


def append(etcd: Etcd, term: int, index: int, entry: bytes, *, retry_for_s: float) -> None:
    """Append an entry, and wait until a majority has it on disk.

    Raises:
        NotLeaderError: The term is over, and the entry is not in the log.
        NoMajorityError: The outcome is unknown.
        EtcdRefusedError: etcd is full.
    """
    outcome = etcd.transact(
        [steps.changed_at(TERM, term), steps.holds(HEAD, str(index - 1))],
        [steps.put(_key(index), entry), steps.put(HEAD, str(index))],
        [steps.get(_key(index)), steps.get(HEAD)],
        retry_for_s=retry_for_s,
        slowness=1 + len(entry) / BYTES_PER_TIMEOUT,
    )
    if outcome.succeeded:
        return
    there, (head,) = outcome.items
    if there and there[0].value == entry:  # an attempt whose answer was lost
        return
    is_trimmed = not there and int(head.value) >= index
    raise NotLeaderError(
        "Another server became the leader. "
        + (
            "The change may have been saved. Check it"
            if is_trimmed
            else "Nothing was changed. Wait"
        )
        + ", and try again."
    )


def read(etcd: Etcd, first: int, *, most: int = BATCH, of: Address | None = None) -> Tail:
    """Return up to ``most`` entries, starting at the index ``first``.

    With ``of``, read only from that server's member, even without a majority.
    """
    alone: dict[str, Any] = {"serializable": of is not None}
    requests = [steps.get(HEAD, **alone), steps.get(_key(first), "log0", limit=most, **alone)]
    slowness = 3 if most == BATCH else MAX_ENTRY_BYTES / BYTES_PER_TIMEOUT
    outcome: Outcome = (
        etcd.transact(then=requests, slowness=slowness)
        if of is None
        else steps.outcome_of(etcd.ask(of, "kv/txn", {"success": requests}, slowness=slowness))
    )
    (head,), entries = outcome.items
    return Tail(int(head.value), {int(each.key[4:], 16): each.value for each in entries})


def trim(etcd: Etcd, through: int) -> None:
    """Delete the entries up to an index, and the old values of all keys.

    Both work on an etcd that is full.
    """
    request = steps.delete(_key(0), _key(through + 1))["request_delete_range"]
    revision = etcd.call("kv/deleterange", request, slowness=5)["header"]["revision"]
    etcd.call("kv/compaction", {"revision": revision, "physical": True}, slowness=10)


def trim_point(applied: Sequence[int], *, spare: int) -> int:
    """Return the last index that can be deleted, given each server's applied index.

    An entry can be deleted once a majority has applied it. ``spare`` entries are retained for
    slower servers, and a server that is further behind needs a snapshot.

    >>> trim_point([90, 100, 100], spare=50), trim_point([3, 99, 100], spare=50)
    (90, 49)
    """
    ordered = sorted(applied)
    return max(0, ordered[0], ordered[(len(ordered) - 1) // 2] - spare)


def _key(index: int) -> str:
    return f"log/{index:016x}"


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
    """Return whether a write was refused because of the quota."""
    return isinstance(error, EtcdRefusedError) and "space exceeded" in str(error)


def _trim(etcd: Etcd, applied: Sequence[int], *, spare: int) -> None:
    with contextlib.suppress(EtcdRefusedError):  # nothing has happened since the last compaction
        log.trim(etcd, log.trim_point(applied, spare=spare))
