"""Runs one server's side of leader election: polls etcd, and acquires and renews the lease."""

import contextlib
import json
import logging
import time
from collections.abc import Callable
from dataclasses import asdict
from typing import NamedTuple

from vgd_kernel.features.servers import etcd as steps
from vgd_kernel.features.servers.election import Beat, Election
from vgd_kernel.features.servers.etcd import Etcd, Outcome
from vgd_kernel.features.servers.file_sync import SHARED
from vgd_kernel.features.servers.log import HEAD, TERM
from vgd_kernel.features.servers.membership import Address, Membership
from vgd_kernel.features.servers.roster import Roster, Status
from vgd_kernel.features.servers.term import Term
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.system.clock import boot_clock
from vgd_kernel.system.sqlite import UnwritableError

BEAT, GROUP, SERVERS = "beat", "group", "server"

RENEWALS = 6
"""Renewals per lease, since one or two may time out on a member that has just died."""

_READ_STATE = (
    steps.get(GROUP),
    steps.get(BEAT),
    steps.get(TERM),
    steps.get(HEAD),
    steps.get_below(SERVERS),
    steps.get_below(SHARED, keys_only=True),
)

logger = logging.getLogger(__name__)


class Leader(NamedTuple):
    """A remote leader's term, gate address and machine-local REST API."""

    term: int
    address: Address
    api: ServerPlace


class Campaign:
    """One server's election state. One thread drives it, and any thread may read it.

    Attributes:
        term: This server's term, from its election until it resigns.
        leader: The leader, if it is another server.
        head: The index of the last log entry.
        shared: The etcd revisions of the shared files.
        failure: The error of the last poll; empty if it succeeded.
        answered_s: The time of the last successful poll.
        is_removed: Whether the others have removed this server.
    """

    def __init__(self, etcd: Etcd, name: str, api: ServerPlace, *, lease_s: float) -> None:
        self.term: Term | None = None
        self.leader: Leader | None = None
        self.head = 0
        self.shared: dict[str, int] = {}
        self.roster = Roster(name, away_after_s=2 * lease_s)
        self.failure = "no response yet"
        self.answered_s = boot_clock()
        self.is_removed = False
        self._etcd = etcd
        self._name = name
        self._api = api
        self._lease_s = lease_s
        self._election = Election(name)
        self._renewed_s = 0.0

    @property
    def leader_name(self) -> str:
        if (term := self.term) is not None:
            return self._name if term.is_held else ""
        name = self._election.leader(boot_clock())
        return "" if name == self._name else name

    def why_waiting(self) -> str:
        """Return the error message for writes that cannot be saved now."""
        count = len(self._etcd.addresses)
        if not self.failure:
            return (
                "No server is the leader right now; an election usually takes seconds. Reads "
                "still work. Try again, or check `vgd servers`."
            )
        return (
            f"Changes require a majority of the servers ({count // 2 + 1} of {count}), which this "
            f"server cannot reach ({self.failure}). Reads still work. Start or reconnect the "
            "others. If they are permanently lost, run `vgd servers dissolve --force` here."
        )

    def step(self, membership: Membership, handicap: Callable[[], float]) -> None:
        """Poll once and act; ``handicap`` returns how many leases to wait for other servers."""
        try:
            if self.term is None:
                self._see(membership, self._etcd.transact(then=_READ_STATE))
                if self._election.may_take(boot_clock(), handicap_s=handicap() * self._lease_s):
                    self._take(membership)
            elif self.term.ending:
                self.resign()
            elif boot_clock() - self._renewed_s >= self._lease_s / RENEWALS:
                self._renew(membership, self.term)
        except UnwritableError as error:
            self._election.miss()
            self.failure = str(error)
            if not self._election.leader(boot_clock()):
                self.leader = None

    def resign(self) -> None:
        """End our term, and let the others take over without waiting for its lease."""
        term, self.term = self.term, None
        if term is not None:
            term.end("it is stopping")
            logger.info("Server %s is no longer the leader: %s", self._name, term.ending)
            with contextlib.suppress(UnwritableError):  # then they wait for the lease
                self._etcd.transact([steps.changed_at(TERM, term.number)], [steps.put(BEAT, "{}")])

    def _take(self, membership: Membership) -> None:
        sent_s = boot_clock()
        began_s = self._election.lapse_s(sent_s)
        outcome = self._etcd.transact(
            [steps.changed_at(BEAT, self._election.beat.revision), is_member(membership)],
            [steps.put(TERM, json.dumps(asdict(self._api))), self._beat(), *_READ_STATE],
            _READ_STATE,
        )
        self._see(membership, outcome)
        if outcome.succeeded:
            term = Term(
                self._etcd,
                outcome.revision,
                began_s=began_s,
                lease_s=self._lease_s,
                why_waiting=self.why_waiting,
            )
            term.renew(sent_s)
            self.term, self._renewed_s = term, sent_s

    def _renew(self, membership: Membership, term: Term) -> None:
        sent_s = boot_clock()
        outcome = self._etcd.transact(
            [steps.changed_at(TERM, term.number), is_member(membership)],
            [self._beat(), *_READ_STATE],
            _READ_STATE,
        )
        if outcome.succeeded:
            term.renew(sent_s)
            self._renewed_s = sent_s
        else:
            term.end("another server became the leader")
        self._see(membership, outcome)

    def _beat(self) -> steps.Json:
        return steps.put(BEAT, json.dumps({"holder": self._name, "lease_s": self._lease_s}))

    def _see(self, membership: Membership, outcome: Outcome) -> None:
        group, beat, term, head, servers, shared = outcome.items[-len(_READ_STATE) :]
        if not group or group[0].value.decode() != membership.group:
            raise UnwritableError("etcd has no data for these servers; its data was replaced")
        now_s = boot_clock()
        lease = json.loads(beat[0].value) if beat else {}
        revision = beat[0].revision if beat else 0
        self._election.see(
            Beat(revision, lease.get("holder", ""), lease.get("lease_s", 0.0)), now_s
        )
        statuses = [Status.from_text(item.value) for item in servers]
        self.roster.see(statuses, now_s, time.time())
        self.head = int(head[0].value)
        self.shared = {item.key: item.revision for item in shared}
        self.is_removed = not any(item.created == membership.ticket for item in servers)
        self.failure, self.answered_s = "", now_s
        name = self._election.leader(now_s)
        other = next((s for s in statuses if s.name == name and name != self._name), None)
        if other is None:
            self.leader = None
        else:
            api = ServerPlace(**json.loads(term[0].value))
            self.leader = Leader(term[0].revision, Address.parse(other.address), api)


def server_key(name: str) -> str:
    """Return the key of a server's `Status`, which exists while it is in the group."""
    return f"{SERVERS}/{name}"


def is_member(membership: Membership) -> steps.Json:
    """Return the condition that a server has not been removed."""
    return steps.created_at(server_key(membership.name), membership.ticket)
