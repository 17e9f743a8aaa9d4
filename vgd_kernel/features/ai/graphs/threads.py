"""Loads a `langgraph` node's graph, and starts, interrupts, retries and resumes its threads.

A thread is ``running``, ``waiting`` for answers, ``failed`` or ``done``. Each trigger (a message,
an answer, a retry, a rewind) is first written to the thread's record, and stays there until it is
checkpointed. After a restart, a process therefore only has to run the ``running`` threads.
"""

from __future__ import annotations

import asyncio
import sys
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, cast

from vgd_kernel.engine.execution.graph_steps import StepError
from vgd_kernel.engine.execution.node_context import NodeContext
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.features.ai.graph_model import GraphSettings
from vgd_kernel.features.ai.graphs.approvals import digest_of, resume_value
from vgd_kernel.features.ai.graphs.message_serialization import MessagePacker
from vgd_kernel.features.ai.graphs.records import Records, Status, Thread
from vgd_kernel.features.ai.graphs.redelivery import Redeliveries
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import SHARED_KEYS, Message
from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.llm.tools import own_session

if TYPE_CHECKING:
    from langchain_core.runnables import RunnableConfig

    from vgd_kernel.features.ai.graphs.coded_graph import Graph
    from vgd_kernel.features.ai.graphs.program import Program
    from vgd_kernel.features.ai.graphs.saver import JournalSaver, StateStore

    Builder = Callable[[Thread, AsyncExitStack], Awaitable[Program]]


MAX_RESTARTS = 5
"""Restarts during one step after which the step is assumed to cause them."""

MAX_BYTES = 64 * 1024 * 1024
"""Checkpoints are held in memory, so a thread with more keeps only the newest quarter of this."""

MAX_NAME_CHARS = 200


class Loader:
    """Loads a node's graph in the background, and recompiles it when the drawing changes.

    It also holds the checkpointer; ``packing`` serializes its threads' messages.
    """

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
            self._steps.on_exit = records.note_crossing
            ctx.share(self._steps)
        ctx.on_close(self._close)
        ctx.spawn(self._warm())

    def resume(self, thread: Thread) -> None:
        """Keep the engine from redelivering the steps that a restored thread repeats."""
        if self._steps is not None:
            self._steps.resume(self.packing.unpack(thread.record["msg"]))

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
        from vgd_kernel.features.ai.graphs.coded_graph import (
            WrittenProgram,
            build_graph,
            load_graph,
        )
        from vgd_kernel.features.ai.graphs.program import DrawnProgram, MessageSerializer
        from vgd_kernel.features.ai.graphs.saver import JournalSaver, StateStore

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
        """Return the program, after loading a thread's checkpoints.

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
    from vgd_kernel.features.ai.graphs import coded_graph, program, saver  # noqa: F401 - takes a second


class ThreadRunner:
    """Runs one node's threads. All methods are called on the run's event loop."""

    def __init__(self, ctx: Context, settings: GraphSettings) -> None:
        """Resume the threads that were running when the node last stopped."""
        self._ctx = cast("NodeContext", ctx)
        self._settings = settings
        self.records = Records(self._ctx)
        self.loader = Loader(ctx, settings, self.records)
        self._redeliveries = Redeliveries(self._ctx, self.records, self.loader.packing)
        self._askers: set[str] = set()
        self._people = self._ctx.people(
            self._take_answer,
            on_change=lambda count: self._ctx.soon(self._count),  # when the steps have started
        )
        self._people.on_cancel = self._on_cancel
        self._shown = ""
        for thread in self.records.all():
            if thread.status == "running":
                thread.record["restarts"] = thread.record.get("restarts", 0) + 1
                self.loader.resume(thread)
                ctx.spawn(self._resume(thread))
        self._show()

    # triggers

    async def begin(self, msg: Message) -> None:
        """Run the graph on a message, after the messages of its thread that came before.

        Raises:
            FlowError: The thread waits for an answer.
        """
        name = _thread_name(msg)
        plain = {key: value for key, value in msg.items() if key not in SHARED_KEYS}
        packed = self.loader.packing.pack(plain)
        if self._redeliveries.is_handled(name, msg, packed):
            return None
        id = name or self._ctx.new_id()
        while True:
            thread = self.records.open(id, is_named=bool(name))
            async with thread.lock:
                if self.records.get(id) is not thread:
                    continue  # forgotten meanwhile
                if thread.status == "running":
                    await self._run(thread)  # an answered or resumed turn comes first
                if name and self._redeliveries.is_handled(name, msg, packed):
                    return None  # by the turn that it has waited for
                self._admit(thread)
                thread.msg = msg
                self.records.begin_turn(thread, packed)
                has_failed = thread.status == "failed"
                thread.record |= {"next": {"input": True}, "answers": {}, "restarts": 0}
                self._mark(thread, "running")
                if has_failed:  # a parallel branch may have asked
                    await self._withdraw(thread)
                return await self._run(thread)

    def _admit(self, thread: Thread) -> None:
        if thread.status == "waiting":
            raise FlowError(
                f"Thread {thread.id!r} is waiting for an answer. Answer its question, or send "
                "this message to another thread."
            )

    async def _take_answer(self, question: Question, answer: Any) -> None:
        thread = self.records.get(question.thread)
        if thread is not None:
            thread.record.setdefault("answers", {})[question.held] = resume_value(question, answer)
            if self._settings.source != "drawn":
                thread.record.setdefault("answered", {})[question.held] = digest_of(question)
            await self._wake(thread)

    def _on_cancel(self, question: Question) -> None:
        thread = self.records.get(question.thread)
        if thread is not None and thread.status == "waiting":
            self._mark(thread, "failed", error="cancelled")
            self._ctx.spawn(self.records.save(thread))

    async def retry(self, thread: str) -> None:
        """Rerun a failed thread from its last checkpoint, skipping successful steps.

        Raises:
            FlowError: There is no such thread, or it has not failed.
        """
        failed = self.records.find(thread)
        if failed.status != "failed":
            raise FlowError(
                f"Thread {thread!r} is {failed.status}. Only failed threads can be retried."
            )
        failed.record["restarts"] = 0
        await self._wake(failed)

    async def go_on(self, thread: str, checkpoint: str) -> None:
        """Resume from an earlier checkpoint; keep later ones, and close open questions.

        Raises:
            FlowError: There is no such thread or checkpoint, or the thread is running.
        """
        chosen = self.records.find(thread)
        graph = (await self.loader.program(chosen)).graph
        if not (await graph.aget_state(config_of(chosen, str(checkpoint) or "none"))).next:
            raise FlowError(
                f"Checkpoint {checkpoint!r:.80} of thread {thread!r} has no next step. Choose a "
                "checkpoint from its history that has one."
            )
        self._refuse_running(chosen)
        chosen.record |= {"next": {"checkpoint": checkpoint}, "answers": {}, "restarts": 0}
        self._mark(chosen, "running")
        await self._withdraw(chosen)
        await self._wake(chosen)

    async def forget(self, thread: str) -> None:
        """Delete a thread with its checkpoints and questions.

        Raises:
            FlowError: There is no such thread, or it is running.
        """
        chosen = self.records.find(thread)
        self._refuse_running(chosen)
        keys = self._remove(chosen)
        self._show()
        await self._withdraw(chosen)
        await self._ctx.persist(*keys)

    def _refuse_running(self, thread: Thread) -> None:
        if self.records.find(thread.id).status == "running":
            raise FlowError(f"Thread {thread.id!r} is running. Wait until it pauses or finishes.")

    async def _wake(self, thread: Thread) -> None:
        self._mark(thread, "running")
        self._ctx.spawn(self._run_later(thread))
        await self.records.save(thread)

    # running

    async def _resume(self, thread: Thread) -> None:
        await self.records.save(thread)  # the restart must count if its step kills the process
        await self._run_later(thread)

    async def _run_later(self, thread: Thread) -> None:
        async with thread.lock:
            if thread.status == "running":
                await self._run(thread)

    async def _run(self, thread: Thread) -> None:
        """Run a thread, whose lock is held, until it waits, fails or is done."""
        msg = thread.msg = thread.msg or self.loader.packing.unpack(thread.record["msg"])
        status: Status = "failed"
        error, node = "cancelled", ""
        try:
            with self._ctx.commons.cancellable(str(msg.get("_msgid", ""))):
                async with AsyncExitStack() as stack:
                    outcome = await self._advance(thread, msg, stack)
                status, error = outcome, ""
        except StepError as failure:
            error, node = str(failure), failure.step
        except Exception as failure:  # noqa: BLE001 - the boundary of a graph
            error = error_text(failure)
            self._ctx.error(failure, msg)
        if status == "done":
            thread.msg = None
        self._mark(thread, status, error=error, node=node)
        for old in self.records.surplus(self._settings.most_threads):
            self._remove(old)
        is_over = status == "done" and not thread.record["is_named"]
        if is_over and not thread.saves_each_step and self._ctx.deliveries.is_on:
            return  # the checkpoint that acknowledges its input saves it, with many others
        if status == "failed" or self._settings.source != "drawn":
            self.records.note_crossing()  # the error, or the result of a written graph
        await self.records.save(thread)

    async def _advance(self, thread: Thread, msg: Message, stack: AsyncExitStack) -> Status:
        """Invoke the graph with the pending input or answers in a thread's record."""
        record, settings = thread.record, self._settings
        if record.get("restarts", 0) > MAX_RESTARTS:
            raise FlowError(
                f"The flow stopped {MAX_RESTARTS + 1} times during the same step of thread "
                f"{thread.id!r}. If the step was not the cause, retry the thread."
            )
        program = await self.loader.program(thread, stack)
        from langgraph.errors import GraphRecursionError

        each_step = program.asks if settings.durability == "auto" else settings.durability == "step"
        thread.saves_each_step = each_step
        while True:
            pending, answers = record.get("next", {}), dict(record.get("answers", {}))
            config = config_of(thread, pending.get("checkpoint"))
            config["recursion_limit"] = settings.most_steps + 1
            if "input" in pending:
                await self._make_room(thread)
                input = await program.input(msg, config, is_first=not record["size"])
            else:
                input = _resume_input(answers)
            try:
                questions = await program.run(input, config, "sync" if each_step else "exit", msg)
            except GraphRecursionError:
                raise FlowError(
                    f"Thread {thread.id!r} did not finish within {settings.most_steps} steps. "
                    'Check the loop\'s exit condition, or increase "Maximum steps".'
                ) from None
            record["next"] = {}
            record["answers"] = {
                id: answer
                for id, answer in record.get("answers", {}).items()
                if id in questions and id not in answers
            }
            if questions and thread.unsaved:  # no question is kept before its checkpoint
                await self.records.save(thread)
            await self._ask(thread, questions)
            if not record["answers"]:  # else some came meanwhile
                return "waiting" if questions else "done"

    async def _make_room(self, thread: Thread) -> None:
        if thread.size_bytes > MAX_BYTES:
            await self.loader.prune(thread, MAX_BYTES // 4)
        if thread.size_bytes > MAX_BYTES:
            raise FlowError(
                f"The state of thread {thread.id!r} exceeds {MAX_BYTES >> 20} MB. Continue in a "
                "new thread, and keep large data out of the state."
            )

    async def _ask(self, thread: Thread, questions: dict[str, Question]) -> None:
        """Open the questions of a thread that are neither open nor answered."""
        ctx = self._ctx
        for interrupt, question in questions.items():
            is_open = any(each.held == interrupt for each in self._open_questions(thread))
            if not is_open and interrupt not in thread.record["answers"]:
                facts = {"thread": thread.id, "graph": ctx.id, "held": interrupt}
                await self._people.put(
                    replace(question, id=ctx.new_id(), asked_s=ctx.time(), **facts)  # type: ignore[arg-type]  # texts
                )

    def _open_questions(self, thread: Thread) -> list[Question]:
        return [question for question in self._people.open() if question.thread == thread.id]

    async def _withdraw(self, thread: Thread) -> None:
        for question in self._open_questions(thread):
            await self._people.withdraw(question.id)

    def _remove(self, thread: Thread) -> list[str]:
        self.loader.unload(thread)
        return self.records.remove(thread)

    def _mark(self, thread: Thread, status: Status, *, error: str = "", node: str = "") -> None:
        self.records.mark(thread, status, error=error, node=node)
        self._show()

    def _count(self) -> None:
        """Update each step's count of open questions, for its status."""
        counts = Counter(question.node for question in self._people.open())
        self._askers |= counts.keys() - {self._ctx.id}
        for step in self._askers & self._ctx.commons.questions.keys():
            self._ctx.commons.questions[step].count_in_graph(counts[step])

    def _show(self) -> None:
        counts = self.records.counts
        statuses: tuple[Status, ...] = ("running", "waiting", "failed")
        text = ", ".join(f"{counts[status]} {status}" for status in statuses if counts[status])
        if text != self._shown:
            self._shown = text
            fill: Any = "blue"
            if counts["failed"]:
                fill = "red"
            elif counts["waiting"]:
                fill = "yellow"
            self._ctx.status(*((fill, "dot", text) if text else ()))


def config_of(thread: Thread, checkpoint: str | None = None) -> RunnableConfig:
    """Return the LangGraph config for a thread, at the given or the newest checkpoint."""
    at = {"checkpoint_ns": "", "checkpoint_id": checkpoint} if checkpoint else {}
    return {"configurable": {"thread_id": thread.id, **at}}


def _thread_name(msg: Message) -> str:
    """Return the thread that a message names; empty when it names none."""
    name = msg.get("thread")
    name = own_session(msg) if name is None else name
    if name is not None and (not isinstance(name, (str, int)) or len(str(name)) > MAX_NAME_CHARS):
        raise FlowError(
            f"Invalid thread name {name!r:.80}; expected a number or a string of at most "
            f"{MAX_NAME_CHARS} characters."
        )
    return "" if name is None else str(name)


def _resume_input(answers: dict[str, Any]) -> Any:
    """Return the input that resumes a graph with the answers to its interrupts."""
    from langgraph.types import Command

    from vgd_kernel.features.ai.graphs.coded_graph import PAUSE

    resume = {id: answer for id, answer in answers.items() if id != PAUSE}
    return Command(resume=resume) if resume else None
