"""Worker discovery: polls the Dask scheduler, and merges the results of several directories."""

from __future__ import annotations

import asyncio
import logging
import pickle
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.planner import NAMED_WORKERS
from vgd_kernel.services.cluster.card import WorkerCard, card_data, read_cards
from vgd_kernel.services.cluster.dask_import import import_distributed
from vgd_kernel.services.security.handshake_errors import tls_reason

if TYPE_CHECKING:
    from vgd_kernel.services.security.identity import Identity

logger = logging.getLogger(__name__)

OnCards = Callable[[list[WorkerCard]], None]


class CardMerger:
    """Merges the cards of several directories into one callback."""

    def __init__(self, on_cards: OnCards) -> None:
        self._on_cards = on_cards
        self._cards: list[list[WorkerCard]] = []

    def source(self) -> OnCards:
        """Return the callback for one more directory."""
        index = len(self._cards)
        self._cards.append([])

        def take(cards: list[WorkerCard]) -> None:
            self._cards[index] = cards
            by_address = {card.address: card for each in self._cards for card in each}
            self._on_cards(list(by_address.values()))

        return take


class DaskDirectory:
    """Polls a Dask scheduler for the current list of workers."""

    def __init__(self, scheduler: str, *, every_s: float, identity: Identity | None = None) -> None:
        """Poll the scheduler every ``every_s`` seconds; over TLS if there is an identity."""
        self._scheduler = scheduler
        self._every_s = every_s
        self._identity = identity
        self._refusals: list[tuple[WorkerCard, str]] = []
        self.problem = ""
        self.plain_workers_hint = ""
        self.dashboard = ""
        self.ask_directly: Callable[[], dict[str, Any] | None] = lambda: None  # in this process

    def report_refusal(self, card: WorkerCard, reason: str) -> None:
        """Have a worker log why the server refuses it."""
        self._refusals.append((card, reason))

    async def run(self, on_cards: OnCards) -> None:
        """Report all cards now and whenever they may have changed, until canceled.

        An unreachable scheduler changes nothing: links detect lost workers.
        """
        distributed = await asyncio.to_thread(import_distributed)
        arguments = None
        if self._identity is not None:
            from vgd_kernel.services.security.dask_roles import dask_security

            arguments = dask_security(self._identity).get_connection_args("client")
        async with distributed.core.rpc(self._scheduler, connection_args=arguments) as scheduler:
            while True:
                try:
                    async with asyncio.timeout(5):
                        identity = (own := self.ask_directly()) or await scheduler.identity()
                except (OSError, TimeoutError) as error:
                    if not self.problem:
                        logger.warning("No scheduler at %s: %s", self._scheduler, error)
                    self.plain_workers_hint = ""
                    reason = tls_reason(error) or "no response"
                    self.problem = (
                        f"lost the connection to the Dask scheduler at {self._scheduler}: "
                        f"{reason}. Flows keep running, but new workers cannot be discovered. "
                        "Start it, or correct VGD_SCHEDULER."
                    )
                else:
                    self.problem = ""
                    self.dashboard = "" if own else dashboard_of(self._scheduler, identity)
                    self.plain_workers_hint = _plain_workers_hint(identity)
                    on_cards(read_cards(identity))
                    refusals, self._refusals = self._refusals, []
                    await asyncio.gather(*(_log_refusal(scheduler, identity, *r) for r in refusals))
                await asyncio.sleep(self._every_s)


def _plain_workers_hint(identity: Mapping[str, Any]) -> str:
    """Name a scheduler's workers and the remedy, if none of them can host flows."""
    workers = identity.get("workers", {}).values()
    if not workers or any(card_data(worker) for worker in workers):
        return ""
    names = sorted(str(worker["name"]) for worker in workers)
    listed = ", ".join(names[:NAMED_WORKERS])
    if len(names) > NAMED_WORKERS:
        listed += f" and {len(names) - NAMED_WORKERS} more"
    return (
        f"the connected Dask workers ({listed}) cannot host flows yet. To enable them, run this "
        "with a Dask client: from vgd_kernel.features.deployments.dask_plugin import "
        "FlowHostPlugin; client.register_plugin(FlowHostPlugin())"
    )


async def _log_refusal(
    scheduler: Any, identity: Mapping[str, Any], card: WorkerCard, reason: str
) -> None:
    """Write into a worker's log as ``distributed.Client.run`` would.

    A refused worker has no link, and may speak any protocol. Every release has Dask and `logging`.
    """
    addresses = [
        address
        for address, worker in identity.get("workers", {}).items()
        if card_data(worker).get("token") == card.token
    ]
    call = {
        "op": "run",
        "function": pickle.dumps(logging.getLogger("vgd_kernel.worker").error),
        "args": pickle.dumps(("The server rejected this worker: %s", reason)),
    }
    try:
        async with asyncio.timeout(2):
            await scheduler.broadcast(msg=call, workers=addresses, on_error="ignore")
    except (OSError, TimeoutError) as error:
        logger.debug("Could not notify worker %s of its rejection: %s", card.name, error)


def dashboard_of(scheduler: str, identity: Mapping[str, Any]) -> str:
    """Return a scheduler's dashboard URL according to Dask's settings; empty if it has none."""
    port = identity.get("services", {}).get("dashboard")
    if not port:
        return ""
    distributed = import_distributed()
    host = distributed.comm.get_address_host(scheduler)
    return str(distributed.utils.format_dashboard_link(host, port))
