"""Polls the counters of a deployment's replicas, and retains the last minutes of them."""

from __future__ import annotations

import asyncio
import logging
import time
from collections import Counter, deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.canary import is_shift
from vgd_kernel.features.deployments.control.catalog import DeploymentSpec
from vgd_kernel.features.deployments.replicas import Copy, is_canary
from vgd_kernel.features.deployments.rollouts.goals import Counts, Goal
from vgd_kernel.features.deployments.uplink.heartbeat_intervals import METERED
from vgd_kernel.model.errors import VgdError

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.control.controller import Controller

PAST_S = 600.0
"""The window for health checks, and for the baseline of a revision that is switched in place."""

ANSWER_LIMIT_S = 3.0
"""A slower replica is asked again at the next poll; its counts are not lost."""

Json = dict[str, Any]

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Reading:
    """The replicas' responses to one poll.

    Attributes:
        stable: The counts since the last poll of the replicas with the sources; None if any replica
            did not respond.
        canary: The same for the canary.
        shifts: The slots of each shift node; None if a replica with one did not respond.
        failures: Why fitness expressions of the newest revision fail, by node.
        is_drained: No running replica of the canary holds a message.
    """

    stable: Counts | None = None
    canary: Counts | None = None
    shifts: Sequence[Json] | None = None
    failures: dict[str, str] = field(default_factory=dict)
    is_drained: bool = False


class Readings:
    """Converts the cumulative counters of a deployment's replicas into time slices.

    Attributes:
        failures: The expression failures in the last reading.
        error: The last error of the newest revision that nothing has handled, as a sentence.
    """

    def __init__(self, controller: Controller, on_slice: Callable[[int, Counts], None]) -> None:
        """``on_slice`` gets a revision's number and its new counts."""
        self.failures: dict[str, str] = {}
        self.error = ""
        self._on_slice = on_slice
        self._controller = controller
        self._marks: dict[str, tuple[int, Counts]] = {}  # epoch and counts, by replica
        self._past: deque[tuple[float, int, Counts]] = deque()  # time, revision, slice
        self._lock = asyncio.Lock()

    def past(self, revision: int) -> list[Counts]:
        """Return the slices of a revision in the last `PAST_S`, without those of a canary."""
        since_s = time.monotonic() - PAST_S
        return [counts for at_s, of, counts in self._past if of == revision and at_s > since_s]

    async def read(
        self,
        spec: DeploymentSpec,
        goals: Sequence[Goal],
        ends: Sequence[str] | None = None,
        *,
        is_routine: bool = False,
    ) -> Reading:
        """Poll all replicas; with ``ends``, also have them measure the latency to those nodes.

        A routine check accepts the last report of a metered device.
        """
        async with self._lock:
            item = self._controller.machine.items.get(spec.row.name)
            copies = list(item.wanted()) if item is not None else []
            crossed = [id for c in spec.crossings if not is_shift(c) for id in c.targets]
            answers = await self.ask(copies, goals, ends, crossed, is_routine=is_routine)
            # a group is judged by the devices that answer
            copies = [copy for copy in copies if copy.id in answers or not copy.device]
            return self._reading(spec, copies, answers, has_memory=_needs_memory(goals))

    async def ask(
        self,
        copies: Sequence[Copy],
        goals: Sequence[Goal],
        ends: Sequence[str] | None = None,
        crossed: Sequence[str] = (),
        *,
        is_routine: bool = False,
    ) -> dict[str, Json]:
        """Return the replicas' responses by ID; their counts start at their last update."""
        args = {"crossed": list(crossed), "memory": _needs_memory(goals)}
        if not is_routine:
            for copy in copies:
                link = self._controller.links.get(copy.address)
                if link is not None and link.card.uplink == METERED:
                    link.attend()
        epochs = [copy.epoch for copy in copies]
        responses = await asyncio.gather(*(self._ask(copy, args, ends) for copy in copies))
        return {
            copy.id: answer
            for copy, epoch, answer in zip(copies, epochs, responses, strict=True)
            if answer is not None and copy.epoch == epoch
        }

    async def _ask(self, copy: Copy, args: Json, ends: Sequence[str] | None) -> Json | None:
        link = self._controller.links.get(copy.address)
        if link is None or copy.phase != "running":
            return None
        try:
            async with asyncio.timeout(ANSWER_LIMIT_S):
                ask = partial(link.request, "ask", name=copy.id)
                answer = dict(
                    await link.poll("ask", name=copy.id, question="run.fitness", args=args)
                )
                if ends is not None:
                    probing = {"ends": ends, "crossed": args["crossed"]}
                    answer["samples"] = await ask(question="run.probe", args=probing)
                return answer
        except (VgdError, TimeoutError) as error:
            logger.debug("%s did not report its metrics: %r", copy.id, error)
            return None

    def _reading(
        self,
        spec: DeploymentSpec,
        copies: Sequence[Copy],
        answers: dict[str, Json],
        *,
        has_memory: bool,
    ) -> Reading:
        canaries = [copy for copy in copies if spec.split and is_canary(copy.id)]
        stables = [copy for copy in copies if copy not in canaries]
        self.failures = {
            id: text
            for copy in canaries or stables
            for id, text in answers.get(copy.id, {}).get("failures", {}).items()
            if text
        }
        newest = (c for c in canaries or stables if c.runs == spec.row.revision and c.id in answers)
        if errors := [answers[copy.id]["error"] for copy in newest]:
            self.error = max(errors)
        shifts = None
        if stables and all(copy.id in answers for copy in stables):
            shifts = [shift for copy in stables for shift in answers[copy.id]["shifts"]]
        is_drained = all(
            answers[c.id]["is_idle"] if c.id in answers else not c.is_placed for c in canaries
        )
        if shifts is None or len(answers) < len(copies):
            return Reading(None, None, shifts, self.failures, is_drained)
        stable, canary = (self._slice(arm, answers, has_memory) for arm in (stables, canaries))
        self._marks |= {copy.id: (copy.epoch, answers[copy.id]["counts"]) for copy in copies}
        now_s = time.monotonic()
        if len(revisions := {copy.runs for copy in stables}) == 1:
            self._past.append((now_s, revision := revisions.pop(), stable))
            self._on_slice(revision, stable)
        if canaries:
            self._on_slice(spec.row.revision, canary)
        while self._past and self._past[0][0] < now_s - PAST_S:
            self._past.popleft()
        return Reading(stable, canary, shifts, self.failures, is_drained)

    def _slice(self, copies: Sequence[Copy], answers: dict[str, Json], has_memory: bool) -> Counts:
        """Return the replicas' counts since the last poll; a new epoch counts from 0."""
        counts: Counter[str] = Counter()
        for copy in copies:
            answer = answers[copy.id]
            epoch, before = self._marks.get(copy.id, (0, {}))
            if epoch == copy.epoch:
                counts.update(answer["counts"])
                counts.subtract(before)
            elif answer["counted_s"] <= PAST_S:  # otherwise it long predates this server
                counts.update(answer["counts"])
            counts.update(answer.get("samples", {}))
            counts["bytes"] += answer["bytes"]
        return {key: n for key, n in counts.items() if n or (key == "bytes" and has_memory)}


def _needs_memory(goals: Sequence[Goal]) -> bool:
    return any(goal.measure == "memory" for goal in goals)
