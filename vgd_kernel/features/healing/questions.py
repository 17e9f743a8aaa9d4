"""Handles the ``heal.*`` requests inside a run: health reports, dead letters and remedies."""

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.features.healing.failures import Failures
from vgd_kernel.features.healing.inventory import take_inventory
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services import typed_json
from vgd_kernel.services.inspection import Ask, Inspection
from vgd_kernel.toolkit.runtime import circuits

MAX_CIRCUITS = 50
"""Maximum circuits in the report of one run, the worst first."""


class RunRepairs:
    """Handles the ``heal.*`` requests; ``run`` returns the run or raises `FlowError`."""

    def __init__(self, run: Callable[[], Run], revision: Callable[[], int]) -> None:
        self._run, self._revision = run, revision
        self._failures = Failures()

    def prepare(self, run: Run) -> None:
        """Record the errors of a run from its start."""
        # other runs are not healed, and their messages are not fetched
        if run.custody.is_available:
            custody = run.custody
            self._failures = Failures(
                custody.dead_letters,
                custody.count_lost,
                run.will_retry,
                run.repairs.hold_back,
                self._revision,
            )
            run.observe_errors(self._failures.record)

    def questions(self) -> Mapping[str, Ask]:
        run = self._run
        return {
            "heal.report": self._report,
            "heal.letters": self._letters,
            "heal.send": self._send,
            "heal.circuit": self._switch,
            "heal.restart": lambda node: run().repairs.restart(node),
            "heal.reset": lambda node: run().repairs.restart(node, reset=True),
            "heal.inventory": lambda: take_inventory(run()),
            "heal.restore": lambda node: run().repairs.restore(node),
            "heal.limit": lambda tab, limit: run().repairs.set_limit(tab, limit),
            "heal.pause": lambda tab, seconds: run().repairs.pause(tab, seconds),
        }

    def _letters(self, stored: list[str], most: int, may_drop: bool = False) -> list[Any]:
        self._failures.may_drop = may_drop
        return self._failures.letters(stored, most)

    def _report(self) -> dict[str, Any]:
        run = self._run()
        connections = [
            {"node": node, **row}
            for node, offers in run.shared_state.offers.items()
            if circuits.LIST in offers
            for row in offers[circuits.LIST].answer()
        ]
        connections.sort(key=lambda row: (-row["is_open"], -row["failures"]))
        return {
            "run": run.id,
            "tabs": run.repairs.tabs(),
            "circuits": connections[:MAX_CIRCUITS],
            **self._failures.report(run.counters()),
        }

    def _switch(self, node: str, target: str, is_open: bool) -> None:
        self._run().shared_state.offered(node, circuits.SWITCH).answer(target, is_open)

    def _send(self, node: str, msg: Any) -> bool:
        """Send a dead letter to a node; return False if the node does not run here."""
        if self._run().plan_of(node) is None:
            return False
        try:
            value = typed_json.read(msg)
        except (KeyError, ValueError, TypeError, AttributeError, ImportError, EOFError) as error:
            value = error
        if not isinstance(value, dict):
            raise FlowError(
                f'Cannot read the message {value!r:.200}. Send an object whose "{typed_json.MARK}" '
                "parts are unchanged."
            )
        self._run().send(node, value)
        return True


def attach(inspection: Inspection) -> None:
    repairs = RunRepairs(inspection.running, lambda: inspection.revision())
    inspection.on_prepare(repairs.prepare)
    inspection.questions.add(repairs.questions())
