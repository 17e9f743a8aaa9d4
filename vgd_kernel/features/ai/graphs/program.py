"""The `Program` interface of a compiled graph, its serializer, and the program of drawn graphs."""

from collections.abc import Mapping, Sequence
from contextvars import ContextVar
from dataclasses import replace
from typing import Any, Protocol

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.serde.jsonplus import JsonPlusSerializer
from langgraph.pregel import Pregel
from langgraph.types import Durability, Interrupt

from vgd_kernel.engine.execution.graph_steps import GraphSteps, Outcome
from vgd_kernel.features.ai.attachments import JUST_ATTACHED
from vgd_kernel.features.ai.chat_models import OVERRIDES
from vgd_kernel.features.ai.graph_model import is_drawn
from vgd_kernel.features.ai.graphs.drawn import DrawnGraph, node_name
from vgd_kernel.features.ai.graphs.message_serialization import MessagePacker
from vgd_kernel.features.ai.graphs.saver import JournalSaver
from vgd_kernel.features.ai.nodes._turns import is_untrusted
from vgd_kernel.features.ai.step_totals import at_start, for_join, for_model
from vgd_kernel.model.context import Context
from vgd_kernel.model.document.graphs import GraphShape
from vgd_kernel.model.message import SHARED_KEYS, Message, clone
from vgd_kernel.toolkit.llm.questions import Question

_OF_ONE_TURN = frozenset(
    ("reset", "images", "filter", "system", "caller", OVERRIDES, JUST_ATTACHED)
) | {"sources", "search_query", "truncated", "reasoning", "fallback", "usage", "tools"}
"""Properties of one question or its answer, which the next message of a thread does not inherit."""

_MODEL_STEPS = frozenset(("chat", "agent", "classify", "structured output", "answer"))

_turn: ContextVar[Message] = ContextVar("turn")
"""The message that began the turn of the thread that this task works for."""

_was_reset: ContextVar[set[str] | None] = ContextVar("was_reset", default=None)
"""The steps that have forgotten their conversation, if the turn began with ``reset``."""


class Program(Protocol):
    """A compiled graph, and how messages go in and out of it.

    Attributes:
        graph: With the node's checkpointer.
    """

    graph: Pregel[Any, Any, Any, Any]

    @property
    def asks(self) -> bool:
        """Whether it may be interrupted."""

    async def input(self, msg: Message, config: RunnableConfig, *, is_first: bool) -> Any:
        """Return the input for a message."""

    async def run(
        self, input: Any, config: RunnableConfig, durability: Durability, msg: Message
    ) -> dict[str, Question]:
        """Run to the end, and send the result; or return questions by the ids of interrupts."""

    def node_of(self, name: str) -> str:
        """Return the canvas node ID for a LangGraph node name."""

    def shown(self, values: Any) -> Any:
        """Return a state as it is displayed to users."""


class MessageSerializer:
    """Serializes messages as wires do, and LangGraph's objects with its safe types only."""

    def __init__(self, packing: MessagePacker) -> None:
        self._packing = packing
        self._langgraph = JsonPlusSerializer(allowed_msgpack_modules=None)

    def dumps_typed(self, obj: Any) -> tuple[str, bytes]:
        items = obj if isinstance(obj, (list, tuple)) else (obj,)
        if any(isinstance(item, (Interrupt, BaseException)) for item in items):
            return self._langgraph.dumps_typed(obj)
        return "vgd", self._packing.pack(obj)

    def loads_typed(self, data: tuple[str, bytes]) -> Any:
        if data[0] == "vgd":
            return self._packing.unpack(data[1])
        return self._langgraph.loads_typed(data)


class DrawnProgram:
    def __init__(self, ctx: Context, steps: GraphSteps, saver: JournalSaver) -> None:
        """Compile the graph as it is drawn now."""
        self.shape: GraphShape = steps.shape
        self._ctx = ctx
        self._steps = steps
        self.describe = steps.describe
        names = {id: node_name(id) for id in self.shape.edges}
        self._ids = {name: id for id, name in names.items()}
        entries = {id: steps.entry(id) for id in self.shape.edges}
        self._models = {id for id in entries if self._asks_model(id)}
        # a graph that tests the property, say to ask again, needs that of the latest answer
        self._keeps_truncated = not any(
            "truncated" in str(entries[id]) for id in entries if id not in self._models
        )
        self._tracker = DrawnGraph(self.shape, self, names)
        self.graph: Pregel[Any, Any, Any, Any] = self._tracker.builder().compile(checkpointer=saver)

    def _asks_model(self, step: str) -> bool:
        kind = self.describe(step)[0]
        is_written = kind == "langgraph" and not is_drawn(self._steps.entry(step))
        return is_written or kind in _MODEL_STEPS

    @property
    def asks(self) -> bool:
        """Whether a step may ask people."""
        return any(self._steps.may_ask(id) for id in self.shape.edges if id != self.shape.start)

    async def take(self, step: str, msgs: Sequence[Message]) -> Outcome:
        """Hand messages to a node, with the open request of their thread."""
        reset, kind = _was_reset.get(), self.describe(step)[0]
        if kind in ("chat", "agent") and reset is not None and step not in reset:
            reset.add(step)  # the first one consumes the property
            msgs = [msg | {"reset": True} for msg in msgs]
        if step in self._models:
            msgs = [for_model(msg, keeps_truncated=self._keeps_truncated) for msg in msgs]
        elif kind == "join":
            msgs = for_join(msgs)
        return await self._steps.take(step, [_with_request(msg) for msg in msgs])

    async def answer(self, question: Question, answer: Any) -> Outcome:
        """Resume the node that asked the question."""
        return await self._steps.answer(replace(question, msg=_with_request(question.msg)), answer)

    async def input(self, msg: Message, config: RunnableConfig, *, is_first: bool) -> Any:
        """Return the graph input: the message, merged over its thread's last result."""
        self._ctx.send(clone(msg))
        before = {} if is_first else (await self.graph.aget_state(config)).values.get("msg", {})
        lasting = {
            key: before[key]
            for key in before
            if not key.startswith("_") and key not in _OF_ONE_TURN
        }
        if is_untrusted(before):  # the state may repeat its sources
            lasting["untrusted"] = True
        return self._tracker.input(
            at_start(lasting | {key: msg[key] for key in msg if key not in SHARED_KEYS})
        )

    async def run(
        self, input: Any, config: RunnableConfig, durability: Durability, msg: Message
    ) -> dict[str, Question]:
        """Run the graph; its steps send the results themselves."""
        _turn.set(msg)
        _was_reset.set(set() if msg.get("reset") is True and isinstance(input, dict) else None)
        modes: list[Any] = ["updates"] if self.asks else []  # nobody reads the other events
        interrupts: list[Interrupt] = []
        async for _, update in self.graph.astream(
            input, config, stream_mode=modes, durability=durability
        ):
            interrupts += update.get("__interrupt__", ())  # type: ignore[union-attr]  # a pair
        return {each.id: _question(each.value) for each in interrupts}

    def node_of(self, name: str) -> str:
        return self._ids.get(name, name)

    def shown(self, values: Any) -> Any:
        """Return the pending message (a dict by step if several), or else the last message."""
        letters = values.get("inbox", ())
        waiting = {each["to"]: each.get("question", each)["msg"] for each in letters}
        return waiting if len(waiting) > 1 else next(iter(waiting.values()), values.get("msg", {}))


def _with_request(msg: Message) -> Message:
    turn = _turn.get()
    return msg | {key: turn[key] for key in SHARED_KEYS if key in turn}


def _question(shown: Mapping[str, Any]) -> Question:
    msg = {"_msgid": shown["msgid"], "session": shown["session"]}
    return Question("", shown["node"], shown["text"], shown["choices"], shown["details"], msg=msg)
