"""Keeps a flow's breakpoints across runs, and answers the canvas's debugger requests."""

import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import asdict
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine import Run
from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.debugging.debugger import HeldMessage, Place, compile_condition
from vgd_kernel.model.errors import FlowError, UnknownNodeError
from vgd_kernel.model.message import clone
from vgd_kernel.services.inspection.questions import Ask, ReadOnly
from vgd_kernel.services.inspection.value_requests import whole_text
from vgd_kernel.toolkit.values.expressions import Language
from vgd_kernel.toolkit.values.preview import preview

MAX_SHOWN = 50
"""Held messages that a state lists; the others are counted."""


@dataclass(frozen=True, slots=True)
class BreakpointSpec:
    """A breakpoint that the user set; the attributes are those of the engine's `Breakpoint`."""

    node: str
    source: str = ""
    port: int = 0
    condition: str = ""
    language: Language = "python"
    pause_all: bool = True

    @property
    def place(self) -> Place:
        """The location, which has at most one user breakpoint."""
        return (self.source, self.port, self.node)


class Breakpoints:
    """The breakpoints of a flow across its runs. Use it only on the run's loop."""

    def __init__(self, run: Callable[[], Run | None], values: ValueCache) -> None:
        """``run`` returns the current run or None; ``values`` caches previewed messages."""
        self._run = run
        self._values = values
        self._specs: dict[Place, BreakpointSpec] = {}
        self._set: dict[Place, int] = {}
        self._refs: dict[int, tuple[Any, int]] = {}
        self._changes = 0

    def prepare(self, run: Run) -> None:
        """Restore the breakpoints before a new run's nodes start, skipping missing nodes."""
        self._set.clear()
        self._refs.clear()
        for spec in self._specs.values():
            self._begin(run, spec)

    @property
    def version(self) -> tuple[int, int]:
        """A value that changes whenever the state does."""
        run = self._run()
        return (self._changes, run.debugger.changes if run is not None else -1)

    def questions(self) -> Mapping[str, Ask]:
        return {
            "debug.state": ReadOnly(self.state),
            "debug.set": self.set,
            "debug.unset": self.unset,
            "debug.clear": self.clear,
            "debug.pause": lambda: self._do("pause"),
            "debug.step": lambda: self._do("step"),
            "debug.resume": lambda: self._do("resume"),
            "debug.drop": lambda held: self._do("drop", held),
            "debug.edit": self.edit,
        }

    def state(self) -> dict[str, Any]:
        """Return the breakpoints and held messages as JSON."""
        run = self._run()
        points = [
            {**asdict(spec), "set": place in self._set} for place, spec in self._specs.items()
        ]
        if run is None:
            return {"paused": False, "breakpoints": points, "held": [], "waiting": 0}
        mine = set(self._set.values())
        for point in run.debugger.breakpoints:  # those that Python code set
            if point.id not in mine:
                fields = asdict(point)
                del fields["id"]
                points.append({**fields, "set": True})
        held = run.debugger.held()
        return {
            "paused": run.debugger.paused,
            "breakpoints": points,
            "held": [self._shown(each) for each in held[:MAX_SHOWN]],
            "waiting": len(held),
        }

    def set(self, node: str, **choices: Any) -> dict[str, Any]:
        """Set or replace the breakpoint at a location; see `BreakpointSpec` for the options.

        Raises:
            ExpressionError: The condition does not parse.
        """
        spec = BreakpointSpec(node, **choices)
        compile_condition(spec.condition, spec.language)
        replaced = self._set.pop(spec.place, None)
        self._specs[spec.place] = spec
        run = self._run()
        if run is not None:
            self._begin(run, spec)
            if replaced is not None:  # add first, so that held messages stay held
                run.debugger.remove(replaced)
        return self._changed()

    def unset(self, node: str, source: str = "", port: int = 0) -> dict[str, Any]:
        """Remove all breakpoints at a location, even those set from Python; release messages."""
        place = (source, port, node)
        self._specs.pop(place, None)
        self._forget(place)
        run = self._run()
        if run is not None:
            for point in run.debugger.breakpoints:
                if point.place == place:
                    run.debugger.remove(point.id)
        return self._changed()

    def clear(self) -> dict[str, Any]:
        """Remove all breakpoints and resume the run."""
        self._specs.clear()
        self._set.clear()
        run = self._run()
        if run is not None:
            run.debugger.clear()
        return self._changed()

    def edit(self, held: int, msg: Any) -> dict[str, Any]:
        """Change a held message to match its edited JSON."""
        from vgd_kernel.services.inspection.value_edits import with_edits  # few runs need it

        run = self._run()
        waiting = () if run is None else run.debugger.held()
        original = next((each.msg for each in waiting if each.id == held), {})
        copy = original
        if (cached := self._refs.get(held)) and cached[0] is original:
            # The editor shows this copy, whose objects may print with other addresses.
            with suppress(FlowError):
                copy = self._values.find(cached[1], ("msg",))
        return self._do("edit", held, with_edits(original, json.loads(whole_text(copy)), msg))

    def _do(self, action: str, *args: Any) -> dict[str, Any]:
        run = self._run()
        if run is None:
            raise FlowError("The flow is not running. Run it first.")
        try:
            getattr(run.debugger, action)(*args)
        except KeyError:
            raise FlowError(f"Message {args[0]} has already been released.") from None
        return self._changed()

    def _changed(self) -> dict[str, Any]:
        self._changes += 1
        return self.state()

    def _begin(self, run: Run, spec: BreakpointSpec) -> None:
        try:
            point = run.debugger.add(
                spec.node,
                source=spec.source,
                port=spec.port,
                condition=spec.condition,
                language=spec.language,
                pause_all=spec.pause_all,
            )
        except UnknownNodeError:
            return  # the state says that it is not set
        self._set[spec.place] = point.id

    def _forget(self, place: Place) -> None:
        number, run = self._set.pop(place, None), self._run()
        if number is not None and run is not None:
            run.debugger.remove(number)

    def _shown(self, held: HeldMessage) -> dict[str, Any]:
        source, port, node = held.place
        cached = self._refs.get(held.id)
        if cached is None or cached[0] is not held.msg:
            cached = self._refs[held.id] = (held.msg, self._values.keep({"msg": clone(held.msg)}))
        return {
            "id": held.id,
            "node": node,
            "source": source,
            "port": port,
            "time": held.time_s,
            "msg": preview(held.msg),
            "ref": cached[1],
        }
