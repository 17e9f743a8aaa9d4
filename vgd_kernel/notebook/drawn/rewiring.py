"""Reapplies the steps inserted or deleted on the canvas after the code has changed the wires.

Edits store wires by their ends, but a user who inserts a step means "on the way to this node", and
one who deletes a step and joins its neighbors means "skip it". So before the merge:

- A deleted step is skipped wherever the code has it now.
- An inserted step stays in front of its target, on the wire that replaced the one it was put on.
  If the code has removed the target, the step stays behind its source.
- Any other wire that both sides have replaced is a `Dispute`, which stops the run.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, replace
from typing import Any, Literal

from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_role
from vgd_kernel.model.revisions.wires import Wire, wires_in
from vgd_kernel.notebook.drawn.edits import Edit, Edits


@dataclass(frozen=True, slots=True)
class History:
    """How the code's nodes differ from those that the edits were made on.

    Attributes:
        order: The earlier nodes in the order of the code, by their present IDs.
        new: The nodes that the code has gained.
        pending: The earlier nodes that a later cell may still build.
        removed: The earlier nodes that the code no longer builds.
    """

    order: Sequence[str]
    new: frozenset[str]
    pending: frozenset[str]
    removed: frozenset[str]

    @classmethod
    def of(cls, order: Sequence[str], code: Collection[str]) -> History:
        """Compare the earlier nodes with those that the code has built so far."""
        new = frozenset(code).difference(order)
        built = max((place + 1 for place, id in enumerate(order) if id in code), default=0)
        pending = frozenset(() if new else order[built:])
        return cls(order, new, pending, frozenset(order).difference(code, pending))


@dataclass(frozen=True, slots=True)
class Dispute:
    """A wire that the canvas and the code have replaced in ways that do not combine.

    Attributes:
        wire: The original wire.
        rivals: The wires of the code that may have taken its place.
        heads: The inserted steps that its source feeds. Empty if it was only rewired.
        steps: All steps that were inserted on it.
    """

    wire: Wire
    rivals: tuple[Wire, ...]
    heads: tuple[str, ...] = ()
    steps: frozenset[str] = frozenset()

    @property
    def place(self) -> tuple[str, str]:
        """The node and the field at which the dispute is shown as a conflict."""
        return (self.heads[0], "") if self.heads else (self.rivals[0].source, "wires")


class Rewiring:
    """The wires that the canvas has cut and drawn, adapted to the present wires of the code.

    Attributes:
        disputes: The changes that could not be adapted.
    """

    def __init__(self, code: Mapping[str, Entry], edits: Edits, history: History) -> None:
        self.disputes: list[Dispute] = []
        self._code, self._edits, self._history = code, edits, history
        self._added = {id for id, edit in edits.items() if edit.code is None and id not in code}
        self._deleted = {id for id, edit in edits.items() if edit.canvas is None}
        before = wires_in({**(edit.code or {}), "id": id} for id, edit in edits.items())
        self._canvas = wires_in({**(edit.canvas or {}), "id": id} for id, edit in edits.items())
        self._stored = before - self._canvas, self._canvas - before
        self._real = wires_in(code.values())
        self._skipped = self._skipped_steps(before)
        self._before = contracted(before, self._skipped)
        self._now = contracted(self._real, self._skipped)
        self._cut, self._drawn = self._before - self._canvas, self._canvas - self._before
        self._discarded: frozenset[str] = frozenset()
        changes = [self._adapt(wire) for wire in sorted(self._cut)]
        for dispute, is_clear in filter(None, changes):
            if is_clear:
                self._keep(dispute)
            else:
                self.disputes.append(dispute)

    def decided(self, disputes: Iterable[Dispute], side: Literal["canvas", "code"]) -> Rewiring:
        """Return a copy in which disputes are resolved in favor of a side."""
        result = copy(self)
        for dispute in disputes:
            (result._keep if side == "canvas" else result._discard)(dispute)
        return result

    def edits(self) -> Edits:
        """Return the edits with the adapted wires. Those that need no change stay as they are."""
        target_wires = (self._now - self._cut) | self._drawn
        cut = (self._real - target_wires) | (self._cut - self._now)
        drawn = (target_wires - self._real) | self._drawn
        edits = {id: edit for id, edit in self._edits.items() if id not in self._discarded}
        changed = {wire.source for wire in (cut ^ self._stored[0]) | (drawn ^ self._stored[1])}
        for id in changed - self._deleted - self._discarded:
            edit = edits.pop(id, Edit({}, {}))
            own_cut, own_drawn = ({w for w in side if w.source == id} for side in (cut, drawn))
            if edit.code is None:
                wires = _ports(edit.canvas, own_drawn)
                edits[id] = replace(edit, canvas={**(edit.canvas or {}), "wires": wires})
                continue
            code, canvas = dict(edit.code), dict(edit.canvas or {})
            now = {wire for wire in self._real if wire.source == id}
            code["wires"] = _ports(self._code.get(id), (now - own_drawn) | own_cut)
            canvas["wires"] = _ports(self._code.get(id), (now - own_cut) | own_drawn)
            if not (own_cut or own_drawn):
                del code["wires"], canvas["wires"]
            if code or canvas:
                edits[id] = replace(edit, code=code, canvas=canvas)
        for id in self._skipped & changed & self._code.keys():
            wires = self._code[id].get("wires", [])
            edits[id] = replace(edits[id], code={**(edits[id].code or {}), "wires": wires})
        return edits

    def _skipped_steps(self, before: set[Wire]) -> set[str]:
        """Return the deleted nodes whose source the canvas has joined to what followed them."""
        skipped: set[str] = set()
        for wire in before:
            if wire.target in self._deleted and wire.source not in self._deleted:
                behind = _reached([wire.target], before, self._deleted)
                drawn = [each.target for each in self._stored[1] if each[:2] == wire[:2]]
                if behind & _reached(drawn, self._canvas, self._added) and not (
                    behind & self._history.pending
                ):
                    skipped |= behind & self._deleted
        return skipped

    def _is_lost(self, id: str) -> bool:
        return not (id in self._code or id in self._added or id in self._history.pending)

    def _adapt(self, wire: Wire) -> tuple[Dispute, bool] | None:
        """Return how the code changed a wire that the canvas cut, and whether that is certain."""
        source, _, target = wire
        if source in self._history.pending or self._deleted & {source, target}:
            return None
        drawn = set(filter(wire.shares_end, self._drawn))
        if wire in self._now:
            is_lost = any(self._is_lost(id) for each in drawn for id in each[::2])
            return (Dispute(wire, (wire,)), False) if is_lost else None
        rivals, is_clear = self._rivals(wire)
        starts = [each.target for each in drawn if each[:2] == wire[:2]]
        steps = frozenset(
            id
            for id in _reached(starts, self._drawn, self._added) & self._added
            if target in _reached([id], self._drawn, self._added)
        )
        if not steps:
            rivals = [each for each in rivals if each not in self._drawn | self._cut]
            has_other_source = any(each.target == target for each in drawn - self._now)
            is_replaced = is_clear or has_other_source or self._new_outputs(source) - drawn
            return (Dispute(wire, tuple(rivals)), False) if rivals and is_replaced else None
        if source in self._code and target not in self._code and not rivals:
            return None  # the chain ends with the inserted steps, at least for now
        ends = _reached(steps, self._drawn, self._added) - self._added
        is_clear = is_clear and ends == {target} and not self._cut.intersection(rivals)
        return Dispute(wire, tuple(rivals), tuple(sorted(steps & {*starts})), steps), is_clear

    def _new_outputs(self, id: str) -> set[Wire]:
        return {wire for wire in self._now - self._before if wire.source == id}

    def _rivals(self, wire: Wire) -> tuple[list[Wire], bool]:
        """Return the candidate replacements of a wire, and whether the match is unambiguous."""
        starts = self._new_outputs(wire.source)
        if wire.target not in self._code:
            outputs = sorted(each for each in starts if each.port == wire.port)
            return outputs, len(outputs) == 1
        inputs = sorted(each for each in self._now if each.target == wire.target)
        if wire.source not in self._code:
            return inputs, len(inputs) == 1 and self._replaces_source(inputs[0].source, wire)
        others = self._code.keys() - {wire.source, wire.target}
        between = _reached([each.target for each in starts], self._now, others) & others
        rivals = [each for each in inputs if each in starts or each.source in between]
        back = rivals
        for _ in between:  # the way back must be a plain chain, into which nothing else flows
            if len(back) == 1 and back[0] not in starts:
                back = [each for each in self._now if each.target == back[0].source]
        return rivals or inputs, len(back) == 1 and back[0] in starts

    def _replaces_source(self, id: str, wire: Wire) -> bool:
        """Return whether the only source of a wire's target has taken over from a removed one.

        Edits do not record a node's other inputs. So this holds for a new node, and for the one
        right before the removed steps, unless the target is made for several inputs.
        """
        order = [each for each in self._history.order if each in self._code or each == wire.source]
        is_neighbor = (id, *wire[::2]) in zip(order, order[1:], order[2:], strict=False)
        combines_inputs = has_role(self._code[wire.target], "combines inputs")
        return id in self._history.new or (is_neighbor and not combines_inputs)

    def _keep(self, dispute: Dispute) -> None:
        """Apply the canvas's change of the original wire to the wires that replaced it."""
        wire, rivals = dispute.wire, set(dispute.rivals)
        exits = {w for w in self._drawn if w.source in dispute.steps and w.target == wire.target}
        old = {wire._replace(target=id) for id in dispute.heads} | exits if rivals else set()
        taken = rivals & self._cut if dispute.steps else set()
        self._cut = (self._cut - {wire}) | rivals
        if taken:  # other steps are on that wire already, and these go behind or before them
            end = slice(2, 3) if wire.target in self._code else slice(2)
            others = {w for w in self._drawn - old if w[end] == wire[end]}
            rivals, old = (rivals - taken) | others, old | others
        lost = {w for w in self._drawn if w.shares_end(wire) and any(map(self._is_lost, w[::2]))}
        self._drawn = (self._drawn - old - lost).union(
            (rival._replace(target=id) for rival in rivals for id in dispute.heads),
            (each._replace(target=rival.target) for rival in rivals for each in exits),
        )

    def _discard(self, dispute: Dispute) -> None:
        """Discard the canvas's replacement of a disputed wire."""
        wire, steps = dispute.wire, dispute.steps
        self._discarded |= steps
        self._cut = self._cut - {wire}
        self._drawn = {
            each
            for each in self._drawn
            if not (steps.intersection(each[::2]) if steps else each.shares_end(wire))
        }


def _reached(starts: Iterable[str], wires: Collection[Wire], through: Collection[str]) -> set[str]:
    """Return the starts and all nodes behind them, passing only through the given nodes."""

    def targets(id: str) -> list[str]:
        return [wire.target for wire in wires if wire.source == id] if id in through else []

    return set(reachable(starts, targets))


def contracted(wires: set[Wire], steps: set[str]) -> set[Wire]:
    """Return the wires with the nodes in ``steps`` bypassed."""
    return {
        wire._replace(target=id)
        for wire in wires
        if wire.source not in steps
        for id in _reached([wire.target], wires, steps) - steps
    }


def _ports(entry: Mapping[str, Any] | None, wires: set[Wire]) -> list[list[str]]:
    """Return wires as the field of an entry. Those that it already has keep their order."""
    present = (entry or {}).get("wires") or []
    count = max([len(present), *(wire.port + 1 for wire in wires)])
    ports = []
    for port in range(count):
        targets = sorted(wire.target for wire in wires if wire.port == port)
        first = [id for id in present[port] if id in targets] if port < len(present) else []
        ports.append(list(dict.fromkeys([*first, *targets])))
    return ports
