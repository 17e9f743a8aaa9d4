"""Loads a node's graph in the background, and recompiles it when the drawing changes."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from functools import partial
from typing import TYPE_CHECKING, cast

from vgd_kernel.engine.execution.node_context import NodeContext
from vgd_kernel.features.ai.graph_model import GraphSettings
from vgd_kernel.features.ai.graphs.packing import MessagePacker
from vgd_kernel.features.ai.graphs.records import Records, Thread
from vgd_kernel.model.context import Context

if TYPE_CHECKING:
    from vgd_kernel.features.ai.graphs.program import Program
    from vgd_kernel.features.ai.graphs.saver import JournalSaver, StateStore
    from vgd_kernel.features.ai.graphs.written import Graph

    Builder = Callable[[Thread, AsyncExitStack], Awaitable[Program]]


class Loader:
    """Holds a node's graph and checkpointer; ``packing`` serializes its threads' messages."""

    def __init__(self, ctx: Context, settings: GraphSettings, records: Records) -> None:
        """Begin to load LangGraph, and the graph."""
        self.packing = MessagePacker(lambda text: ctx.log(text, level="warn"))
        self._ctx = ctx
        self._settings = settings
        self._records = records
        self._steps = cast("NodeContext", ctx).graph_steps() if settings.source == "drawn" else None
        self._lock = asyncio.Lock()
        self._program: Program | Builder | None = None
        self._shape: object = None
        self._saver: JournalSaver | None = None
        self._store: StateStore | None = None
        self._module_name = ""
        if self._steps is not None:
            ctx.share(self._steps)
        ctx.on_close(self._close)
        ctx.spawn(self._warm())

    async def _warm(self) -> None:
        try:
            await self._current()
        except Exception:
            self._ctx.status("red", "ring", "no graph")
            raise

    async def _current(self) -> Program | Builder:
        shape = self._steps and self._steps.shape
        if self._program is None or shape is not self._shape:
            async with self._lock:
                if self._program is None or shape is not self._shape:
                    self._program, self._shape = await self._make(), shape
        return self._program

    async def _make(self) -> Program | Builder:
        await asyncio.to_thread(_import_langgraph)
        from vgd_kernel.features.ai.graphs.code_module import CodeSerializer, new_module
        from vgd_kernel.features.ai.graphs.program import DrawnProgram, MessageSerializer
        from vgd_kernel.features.ai.graphs.saver import JournalSaver, StateStore
        from vgd_kernel.features.ai.graphs.written import WrittenProgram, build_graph, load_graph

        if self._steps is not None:
            self._saver = self._saver or JournalSaver(MessageSerializer(self.packing), self._append)
            return DrawnProgram(self._ctx, self._steps, self._saver)
        sys.modules.pop(self._module_name, None)  # of an attempt that failed
        module = new_module(self._settings.code)
        self._module_name = module.__name__
        source = await load_graph(self._settings, module)
        warn, loop = partial(self._ctx.log, level="warn"), asyncio.get_running_loop()
        serializer = CodeSerializer(module, lambda text: loop.call_soon_threadsafe(warn, text))
        saver = self._saver = JournalSaver(serializer, self._append)

        def program_of(graph: Graph) -> Program:
            if graph.store is None:
                self._store = self._store or StateStore(self._ctx, serializer)
                graph = graph.copy({"store": self._store})
            return WrittenProgram(self._ctx, graph, saver, self._settings, self._records)

        if not callable(source):
            return program_of(source)

        async def build(thread: Thread, stack: AsyncExitStack) -> Program:
            msg = thread.msg or self.packing.unpack(thread.record["msg"])
            return program_of(await build_graph(source, self._settings, msg, thread.id, stack))

        return build

    async def program(self, thread: Thread, stack: AsyncExitStack | None = None) -> Program:
        """Return the program, with the checkpoints of a thread at hand.

        It can run until ``stack`` closes. Without one, it can only read checkpoints.

        Raises:
            FlowError: There is no such graph as the node names.
        """
        program = await self._current()
        if callable(program):
            async with AsyncExitStack() as own:
                program = await program(thread, stack or own)
        assert self._saver is not None, "made with the program"
        self._saver.load(thread.id, lambda: self._records.journal(thread))
        return program

    async def prune(self, thread: Thread, size_bytes: int) -> None:
        """Delete the oldest checkpoints of a thread whose `program` is loaded."""
        assert self._saver is not None, "made with the program"
        await self._records.rewrite(thread, self._saver.keep_newest(thread.id, size_bytes))

    def unload(self, thread: Thread) -> None:
        """Drop the checkpoints of a thread that is forgotten."""
        if self._saver is not None:
            self._saver.delete_thread(thread.id)

    async def _append(self, id: str, data: bytes) -> None:
        if thread := self._records.get(id):
            if self._store is not None:  # its items are saved with the checkpoint
                thread.unsaved.update(self._store.stage())
            await self._records.append(thread, data)

    def _close(self) -> None:
        sys.modules.pop(self._module_name, None)
        if self._saver is not None:
            with self._saver.lock:
                self._saver.conn.close()


def _import_langgraph() -> None:
    from vgd_kernel.features.ai.graphs import program, saver, written  # noqa: F401 - takes a second
