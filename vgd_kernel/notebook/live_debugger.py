"""`LiveDebugger`: the notebook API for the breakpoints and stepping of a live run."""

from typing import Any

from vgd_kernel.engine.debugging.debugger import Breakpoint, Debugger, HeldMessage
from vgd_kernel.model.message import Message
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.toolkit.builder.symbols import NodeId, id_or_name


class LiveDebugger:
    """A run's debugger. Methods run on the run's thread; see `Debugger` for details."""

    def __init__(self, debugger: Debugger) -> None:
        """Wrap the debugger of a run."""
        self._debugger = debugger

    @property
    def paused(self) -> bool:
        """Whether the entire run is paused."""
        return self._debugger.paused

    @property
    def breakpoints(self) -> tuple[Breakpoint, ...]:
        """The breakpoints, in order."""
        return engine_loop().call(lambda: self._debugger.breakpoints)

    def held(self) -> tuple[HeldMessage, ...]:
        """Return the paused messages, oldest first."""
        return engine_loop().call(self._debugger.held)

    def add(self, node: str | NodeId, **choices: Any) -> Breakpoint:
        """Add a breakpoint that pauses messages before they reach a node.

        Args:
            node: The node, or its ID.
            choices: ``source`` and ``port`` of a wire, ``condition`` and its ``language``,
                ``pause_all``.

        Raises:
            UnknownNodeError: The node is not running, or the wire does not exist.
            ExpressionError: The condition cannot be parsed.
        """
        if isinstance(source := choices.get("source"), NodeId):
            choices = {"port": getattr(source, "port", 0), **choices, "source": source.id}
        return engine_loop().call(lambda: self._debugger.add(id_or_name(node), **choices))

    def remove(self, id: int) -> None:
        """Remove a breakpoint and release its paused messages."""
        engine_loop().call(self._debugger.remove, id)

    def clear(self) -> None:
        """Remove all breakpoints and release all messages."""
        engine_loop().call(self._debugger.clear)

    def edit(self, id: int, msg: Message) -> None:
        """Replace a paused message."""
        engine_loop().call(self._debugger.edit, id, msg)

    def drop(self, id: int) -> None:
        """Discard a paused message."""
        engine_loop().call(self._debugger.drop, id)

    def pause(self) -> None:
        """Pause the entire run."""
        engine_loop().call(self._debugger.pause)

    def step(self) -> bool:
        """Release one message. Returns False if none is paused."""
        return engine_loop().call(self._debugger.step)

    def resume(self) -> None:
        """Resume the run, keeping the breakpoints."""
        engine_loop().call(self._debugger.resume)
