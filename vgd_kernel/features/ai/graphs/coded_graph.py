"""Loads and runs a LangGraph graph that is defined in Python code.

Also converts messages to and from the graph's state, streams its model output and tool calls, and
recovers a conversation from empty answers and prompts that are too long.
"""

import asyncio
import inspect
import json
import pkgutil
from collections.abc import Awaitable, Callable, Iterator
from contextlib import (
    AbstractAsyncContextManager,
    AbstractContextManager,
    AsyncExitStack,
    contextmanager,
    suppress,
)
from functools import partial
from itertools import chain, count
from operator import attrgetter
from types import ModuleType
from typing import Any

from langchain_core.messages import AIMessageChunk, BaseMessage, RemoveMessage, ToolMessage
from langchain_core.runnables import RunnableConfig
from langgraph.channels import LastValue
from langgraph.graph import END, StateGraph, add_messages
from langgraph.graph.message import REMOVE_ALL_MESSAGES
from langgraph.pregel import Pregel
from langgraph.types import Command, Durability, Interrupt
from pydantic import BaseModel

from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.features.ai.attachments import JUST_ATTACHED, attachment_turns
from vgd_kernel.features.ai.chat_models import ModelError, Turn
from vgd_kernel.features.ai.graph_model import GraphSettings, graph_file, reserved_keys
from vgd_kernel.features.ai.graphs.answers import IS_ANSWER_TO, TaskAnswers
from vgd_kernel.features.ai.graphs.approvals import as_approval, digest_of
from vgd_kernel.features.ai.graphs.code_module import execute, execute_file
from vgd_kernel.features.ai.graphs.records import Records
from vgd_kernel.features.ai.graphs.saver import JournalSaver
from vgd_kernel.features.ai.graphs.tool_calls import invoke_as_tasks, invoke_in_order
from vgd_kernel.features.ai.graphs.usage_meter import CUT_CALL, UsageMeter, current_meter
from vgd_kernel.features.ai.models.failures import is_overflow
from vgd_kernel.features.ai.models.message_conversion import EARLIER_TEXT, said_with_calls
from vgd_kernel.features.ai.models.streaming import split_thinking
from vgd_kernel.features.ai.models.tool_usage import note_truncation
from vgd_kernel.features.ai.nodes._results import ResultReader
from vgd_kernel.features.ai.nodes._turns import question_turn, system_turns
from vgd_kernel.features.ai.step_totals import add_earlier_steps
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message, clone_value
from vgd_kernel.system import patches
from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.llm.sessions import exchanges_of, missed
from vgd_kernel.toolkit.llm.streaming import Pieces
from vgd_kernel.toolkit.llm.tools import ToolResult
from vgd_kernel.toolkit.python.signatures import read_signature
from vgd_kernel.toolkit.values.serialize import to_jsonable

PAUSE = "pause"
"""In place of the id of an interrupt: the graph stopped by ``interrupt_before`` or ``_after``."""

RETRIES = 2

_BLOCK_CONTENTS = {"url", "base64", "data", "file", "file_id", "image_url", "source", "json",
                   "content", "text", "title", "context", "filename"}  # fmt: skip
_BLOCK_OPTIONS = {"type", "mime_type", "source_type", "cache_control", "citations", "annotations",
                  "extras", "metadata", "index"}  # fmt: skip
_EMPTY = (
    "The graph ended with an empty answer. Check its last step and its model. If that step is safe "
    "to repeat, give it a retry_policy."
)
_TOO_LONG = (
    "The prompt is too long for the graph's model. Shorten the question, or start over with "
    "msg.reset. A step with a retry_policy is repeated without earlier turns. {}"
)
_UNFINISHED = "Error: the call did not finish. It may have had an effect."
_MODEL_STEPS = ("create_agent.<locals>.model_node", "create_react_agent.<locals>.call_model")

Graph = Pregel[Any, Any, Any, Any]
Factory = Callable[..., Any]
_MANAGERS = (AbstractAsyncContextManager, AbstractContextManager)


async def load_graph(settings: GraphSettings, module: ModuleType) -> Graph | Factory:
    """Import or execute what a node names; return its graph, or the factory for `build_graph`.

    As on LangGraph's server, a factory that takes a config or is a context manager serves one run.

    Raises:
        FlowError: That fails, or gives no graph.
    """

    def load() -> Any:
        if settings.source != "import":
            return execute(settings.code, module).graph
        if file := graph_file(settings.graph):
            name = settings.graph.rpartition(":")[2]
            return attrgetter(name)(execute_file(file, module))
        return pkgutil.resolve_name(settings.graph)

    with _loading(settings):
        value = source = await asyncio.to_thread(load)
        if inspect.isfunction(source):
            if _config_parameter(source):
                return source
            if isinstance(value := await asyncio.to_thread(source), _MANAGERS):
                return source
        return await _compiled(value)


async def build_graph(
    factory: Factory, settings: GraphSettings, msg: Message, thread: str, stack: AsyncExitStack
) -> Graph:
    """Call a factory for a message; ``stack`` releases what it has opened."""
    config = {"configurable": _configurable(settings, msg) | {"thread_id": thread}}
    with _loading(settings):
        name = _config_parameter(factory)
        value = await asyncio.to_thread(factory, **({name: config} if name else {}))
        if isinstance(value, AbstractAsyncContextManager):
            value = await stack.enter_async_context(value)
        elif isinstance(value, AbstractContextManager):
            value = await asyncio.to_thread(stack.enter_context, value)
        return await _compiled(value)


def _config_parameter(factory: Factory) -> str:
    for name, each in read_signature(factory).parameters.items():
        if "RunnableConfig" in str(each.annotation) or (
            name == "config" and each.default is each.empty
        ):
            return name
    return ""


async def _compiled(value: Any) -> Graph:
    if inspect.isawaitable(value):  # on the loop on which the graph will use its clients
        value = await value
    if isinstance(value, StateGraph):
        value = await asyncio.to_thread(value.compile)
    if not isinstance(value, Pregel):
        raise TypeError(
            f"it provides a {type(value).__name__}; expected a StateGraph or a compiled graph"
        )
    return value


@contextmanager
def _loading(settings: GraphSettings) -> Iterator[None]:
    try:
        yield
    except (Exception, SystemExit) as error:
        where = settings.graph if settings.source == "import" else "the code"
        raise FlowError(
            f"Could not load a graph from {where}: {error_text(error)}. Use an importable module, "
            "a file as in ./graph.py:graph, or code that assigns a variable named graph. "
            "A factory can take only config."
        ) from error


class WrittenProgram:
    """Implements `vgd_kernel.features.ai.graphs.program.Program`."""

    def __init__(
        self,
        ctx: Context,
        graph: Pregel[Any, Any, Any, Any],
        saver: JournalSaver,
        settings: GraphSettings,
        records: Records,
    ) -> None:
        """Take a graph; a copy of it gets the node's checkpointer in place of its own."""
        self._ctx = ctx
        self._saver = saver
        self._records = records
        self._settings = settings
        self.graph = graph.copy({"checkpointer": saver})
        self._can_forget = getattr(graph.channels.get("messages"), "operator", None) is add_messages
        self._pauses = bool(graph.interrupt_before_nodes or graph.interrupt_after_nodes)
        self.asks = self._pauses or _calls_interrupt(graph)

    async def input(self, msg: Message, config: RunnableConfig, *, is_first: bool) -> Any:
        """Return the payload; a text is a turn of the user where the graph has ``messages``."""
        payload = msg.get("payload")
        if self._is_chat(msg):
            text = {"role": "user", "content": payload}
            question = question_turn(msg) if msg.get("images") else text
            attached = attachment_turns(msg) if self._can_forget or JUST_ATTACHED in msg else []
            attached = [turn | {"id": f"attached {turn['role']}"} for turn in attached]  # only once
            if msg.get("reset") is not True:
                earlier = await self._earlier(msg, config, is_first=is_first)
                earlier += [] if is_first else await self._missed(msg, config)
                return {"messages": [*await self._repairs(config), *earlier, *attached, question]}
            if not self._can_forget:
                self._ctx.log("msg.reset needs messages that use add_messages.", level="warn")
            cleared = [RemoveMessage(REMOVE_ALL_MESSAGES)] if self._can_forget else []
            return {"messages": [*cleared, *system_turns(msg.get("system")), *attached, question]}
        if isinstance(self.graph.output_channels, str) or isinstance(payload, (dict, BaseModel)):
            return payload
        raise FlowError(
            f"msg.payload is {payload!r:.80}; expected an object with the graph's input, such as "
            f"{', '.join(self.graph.stream_channels_list)}."
        )

    async def _repairs(self, config: RunnableConfig) -> list[Any]:
        """Return the state updates that make a conversation valid again after a failed turn."""
        record = self._records.find(config["configurable"]["thread_id"]).record
        forget = record.get("forget")
        if forget and "whole" in record:  # leaving out earlier turns did not help
            whole = await self._stored({"configurable": config["configurable"] | record["whole"]})
            if whole:
                remaining = [each for each in whole if each.id not in forget]
                return [RemoveMessage(REMOVE_ALL_MESSAGES), *remaining]
        stored = [] if forget is None else await self._stored(config)
        if not stored or forget:
            return [RemoveMessage(each.id) for each in stored if each.id in (forget or ())]
        calls = getattr(stored[-1], "tool_calls", ())
        return [ToolMessage(_UNFINISHED, tool_call_id=call["id"], status="error") for call in calls]

    async def _stored(self, config: RunnableConfig) -> list[Any]:
        saved = await self._saver.aget_tuple(config)
        return list(saved.checkpoint["channel_values"].get("messages", [])) if saved else []

    async def _earlier(self, msg: Message, config: RunnableConfig, *, is_first: bool) -> list[Turn]:
        """Return a message's ``system`` and ``history``, unless the thread already has them."""
        system = system_turns(msg.get("system"))
        if is_first or isinstance(self.graph.channels["messages"], LastValue):
            try:
                return [*system, *chain(*exchanges_of(msg.get("history") or []))]
            except FlowError as error:  # a flow may use the property for something else
                self._ctx.log(f"The conversation is ignored: {error}", level="warn")
                return system
        stored = (await self.graph.aget_state(config)).values.get("messages") if system else None
        if stored and getattr(stored[0], "type", "") == "system":
            return [{**system[0], "id": stored[0].id}]  # replaces it
        return [turn for turn in system if turn not in self.shown(stored or [])]

    async def _missed(self, msg: Message, config: RunnableConfig) -> list[Turn]:
        """Return the turns of ``msg.history`` that other nodes answered since the last run."""
        if not (msg.get("history") and self._can_forget):
            return []
        whole = self._records.find(config["configurable"]["thread_id"]).record.get("whole", {})
        stored = await self._stored({"configurable": config["configurable"] | whole})
        questions = [each for each in stored if each.type == "human"]
        if not questions:
            return []
        last = [{"content": str(each.text)} for each in (questions[-1], stored[-1])]
        try:
            return list(chain(*missed([last], exchanges_of(msg["history"]))))
        except FlowError:  # a flow may use the property for something else
            return []

    def _is_chat(self, msg: Message) -> bool:
        return isinstance(msg.get("payload"), str) and "messages" in self.graph.channels

    async def run(
        self, input: Any, config: RunnableConfig, durability: Durability, msg: Message
    ) -> dict[str, Question]:
        """Run the graph and send its final state; stream model output to subscribers."""
        record = self._records.find(config["configurable"]["thread_id"]).record
        record["forget"] = [] if self._can_forget else None  # until the run has succeeded
        record.pop("whole", None)
        if input is None or isinstance(input, Command):
            await self._check_steps(config)
        else:
            record.pop("usage", None)
            record.pop("answered", None)
        meter = UsageMeter(self._ctx, record, msg)
        patches.runs.apply(patches.langchain_tool_text, _tool_text, _is_records)
        patches.runs.apply(patches.langgraph_tool_calls, invoke_in_order, invoke_as_tasks)
        patches.runs.apply(patches.langgraph_answers, TaskAnswers)

        def is_answer_to(id: str, value: Any) -> bool:
            return bool(record.get("answered", {}).get(id) == digest_of(self._question(value, msg)))

        own = _configurable(self._settings, msg) | {IS_ANSWER_TO: is_answer_to}
        config = {**config, "configurable": own | config["configurable"], "callbacks": [meter]}
        with self._ctx.pieces(msg, send=False) as pieces:
            stream = partial(self._stream, config, durability, msg, pieces)
            state, interrupts = await self._converse(stream, input, config, msg)
            del record["forget"]
            questions = {
                each.id: as_approval(self._question(each.value, msg), each.response_schema)
                for each in interrupts
            }
            if self._pauses and not questions and (to := await self._next(config)):
                text = f"Continue with {to}?"
                questions[PAUSE] = Question("", self._ctx.id, text, ["yes"], msg=msg)
            meter.record()
            if meter.is_truncated:
                msg = {**msg, "truncated": True}
                note_truncation(self._ctx, msg)
            elif meter.has_truncated:
                text = "An earlier answer in the graph was cut off at the model's token limit."
                self._ctx.log(text, level="warn")
            if "usage" in record:
                msg = {**msg, "usage": dict(record["usage"])}
                pieces.add(msg["usage"], "usage")
            msg = add_earlier_steps({**msg}, has_usage="usage" in record)
            result = pieces.end({**msg, "payload": None} if questions else self._result(state, msg))
        if not questions:
            self._ctx.send(result)
        return questions

    async def _converse(
        self,
        stream: Callable[[Any], Awaitable[Any]],
        input: Any,
        config: RunnableConfig,
        msg: Message,
    ) -> tuple[Any, list[Interrupt]]:
        """Run the graph; retry a repeatable step after an empty answer or an oversized prompt.

        If that does not help, the turns that caused it are removed before the next question.
        """
        thread = config["configurable"]["thread_id"]
        newest: RunnableConfig = {"configurable": {"thread_id": thread}}
        record = self._records.find(thread).record
        whole: dict[str, str] = {}  # the checkpoint from before any earlier turn was removed
        for attempt in count():
            try:
                state, interrupts, step = await stream(input)
                if interrupts or not self._is_chat(msg) or not self._is_empty(state, msg):
                    return state, interrupts
                may_repeat = attempt < RETRIES and self._can_forget and self._is_repeatable(step)
                turns = self.shown(state)["messages"]
                if not may_repeat and _is_blank(turns[-1]) and _answer(turns) is not _EMPTY:
                    self._ctx.log(EARLIER_TEXT, level="warn")
                    return state, interrupts
                failure: Exception = ModelError(_EMPTY, code="empty")
                if any(getattr(each, "invalid_tool_calls", ()) for each in state["messages"][-1:]):
                    failure = ModelError(CUT_CALL, code="cut")
                if not self._can_forget:
                    raise failure
                forget = [each for each in state["messages"][-1:] if each.type == "ai"]
            except Exception as error:
                if not (self._is_chat(msg) and self._can_forget and is_overflow(error)):
                    raise
                stopped = await self.graph.aget_state(newest)
                state, step = stopped.values, ",".join(stopped.next)
                failure = ModelError(_TOO_LONG.format(error_text(error)), code="context")
                failure.__cause__ = error
                forget = _older_half(state["messages"])
                if self._is_repeatable(step):
                    whole = whole or {
                        "checkpoint_id": stopped.config["configurable"]["checkpoint_id"]
                    }
                    if attempt or not forget:
                        forget = [*chain(*_exchanges(state["messages"])[:-1])]
                    if not forget:  # the question is too long by itself
                        record["whole"] = whole
            if attempt == RETRIES or not forget or not self._is_repeatable(step):
                forget = [*forget, *_exchanges(state["messages"])[-1]]
                record["forget"] = [turn.id for turn in forget]
                break
            without = f" without {len(forget)} turns" if len(forget) > 1 else ""
            self._ctx.log(f"Repeating {step}{without}: {failure}", level="warn")
            input = Command(update={"messages": [RemoveMessage(t.id) for t in forget]}, goto=step)
            config["configurable"].pop("checkpoint_id", None)
        raise failure

    async def _stream(
        self,
        config: RunnableConfig,
        durability: Durability,
        msg: Message,
        pieces: Pieces,
        input: Any,
    ) -> tuple[Any, list[Interrupt], str]:
        """Return the final state, the interrupts, and the last step."""
        state, step = None, ""
        interrupts: list[Interrupt] = []
        modes: list[Any] = ["values", "updates"]
        if pieces.is_heard:
            modes.append("messages")
        async for mode, event in self.graph.astream(
            input, config, context=self._context(msg), stream_mode=modes, durability=durability
        ):
            if mode == "messages":
                if isinstance(event[0], AIMessageChunk) and event[0].text:
                    pieces.add(str(event[0].text))
            elif mode == "values":
                if pieces.is_heard and isinstance(state, dict) and isinstance(event, dict):
                    _show_tools(state.get("messages"), event.get("messages"), pieces)
                state = event
            elif isinstance(event, dict):
                interrupts += event.get("__interrupt__", ())
                step = next(iter(event), "")
        return state, interrupts, step

    def _is_empty(self, state: Any, msg: Message) -> bool:
        turns = self.shown(state).get("messages")
        question = {"role": "user", "content": msg["payload"]}
        is_unanswered = bool(turns) and turns[-1] == question and turns[-2:-1] != [question]
        return is_unanswered or (bool(turns) and _is_blank(turns[-1]))

    def _is_repeatable(self, step: str) -> bool:
        """Return whether a step only asks a prebuilt agent's model, or has a retry policy."""
        if (node := self.graph.nodes.get(step)) is None:
            return False
        function = getattr(_runnable_of(node), "func", None)
        return bool(node.retry_policy) or getattr(function, "__qualname__", "") in _MODEL_STEPS

    def _context(self, msg: Message) -> Any:
        """Return the node's context, extended by that of a message."""
        context, schema = msg.get("context"), self.graph.context_schema
        defaults = clone_value(dict(self._settings.context))
        if isinstance(context, dict):
            return defaults | context
        if context is None or schema is None:  # other nodes use the name for text
            return defaults or None
        text = (
            f"msg.context is {context!r:.80}; expected a plain object (a dict) with the fields of "
            f"{schema.__name__}."
        )
        if defaults:  # the defaults would silently replace the intended context
            raise FlowError(text)
        self._ctx.log(f"{text} The graph runs without a context.", level="warn")
        return None

    async def _check_steps(self, config: RunnableConfig) -> None:
        """Refuse to resume at a step that an edit has removed: LangGraph would report success."""
        saved = await self._saver.aget_tuple(config)
        channels = saved.checkpoint["channel_values"] if saved else {}
        steps = {send.node for send in channels.get("__pregel_tasks", ())} | {
            name.rpartition(":")[2]
            for name, value in channels.items()
            if name.startswith("branch:to:") or (name.startswith("join:") and value)
        }
        if missing := sorted(steps - {*self.graph.nodes, END}):
            raise FlowError(
                f"The thread stopped at the step {missing[0]!r}, which is no longer in the graph. "
                "Add a step with that name, then retry the thread."
            )

    async def _next(self, config: RunnableConfig) -> str:
        thread = config["configurable"]["thread_id"]
        newest: RunnableConfig = {"configurable": {"thread_id": thread}}
        return ", ".join((await self.graph.aget_state(newest)).next)

    def _result(self, state: Any, msg: Message) -> Message:
        if isinstance(state, dict) and not isinstance(self.graph.output_channels, str):
            state = {key: state[key] for key in self.graph.output_channels if key in state}
        if self._is_chat(msg) and state.get("messages"):
            state = self.shown(state)
            return {**msg, "payload": _answer(state["messages"]), "state": state}
        return {**msg, "payload": self.shown(state)}

    def _question(self, value: Any, msg: Message) -> Question:
        """Return the question for the value of an interrupt: a text, or an object with one."""
        details = to_jsonable(self.shown(value))
        fields = details if isinstance(details, dict) else {"question": details}
        text = fields.get("question") or fields.get("text")
        choices = fields.get("choices") or fields.get("options")
        if not (isinstance(choices, list) and all(isinstance(each, str) for each in choices)):
            choices = []
        return Question(
            "",
            self._ctx.id,
            text if isinstance(text, str) else "The graph is waiting for an answer.",
            choices,
            None if isinstance(value, str) else details,
            msg=msg,
        )

    def node_of(self, name: str) -> str:
        return name

    def shown(self, values: Any) -> Any:
        """Return a state with plain dicts for LangChain's messages and pydantic's models."""
        if isinstance(values, BaseMessage):
            role = {"human": "user", "ai": "assistant"}.get(values.type, values.type)
            calls = getattr(values, "tool_calls", None)
            return {"role": role, "content": str(values.text)} | ({"tools": calls} if calls else {})
        if isinstance(values, BaseModel):
            values = dict(values)
        if isinstance(values, dict):
            return {key: self.shown(value) for key, value in values.items()}
        return [self.shown(item) for item in values] if isinstance(values, list) else values


def _configurable(settings: GraphSettings, msg: Message) -> dict[str, Any]:
    """Return the node's configurable, extended by the message's and its caller."""
    own = {} if msg.get("configurable") is None else msg["configurable"]
    if not isinstance(own, dict):
        raise FlowError(f"msg.configurable is {own!r:.80}; expected an object.")
    if keys := reserved_keys(own):
        raise FlowError(f"msg.configurable cannot set {keys}. Use msg.thread to select a thread.")
    sender = {name: msg[name] for name in ("caller", "session") if name in msg}
    return {**clone_value(dict(settings.configurable)), **own, **sender}


def _show_tools(earlier: Any, turns: Any, pieces: Pieces) -> None:
    """Stream the tool calls and results that a step has added, as an agent does."""
    if not isinstance(earlier, list) or not isinstance(turns, list):
        return
    known = {turn.id or id(turn) for turn in earlier if isinstance(turn, BaseMessage)}
    for turn in turns:
        if isinstance(turn, BaseMessage) and (turn.id or id(turn)) not in known:
            for call in getattr(turn, "tool_calls", ()):
                pieces.add({key: call[key] for key in ("id", "name", "args")}, "tool")
            if isinstance(turn, ToolMessage):
                key = "error" if turn.status == "error" else "result"
                pieces.add({"id": turn.tool_call_id, "name": turn.name, key: turn.content}, "tool")


def _tool_text(result: Any) -> str | None:
    """Format a tool result as an *agent* node would, if LangChain's text would lose data."""
    if (meter := current_meter()) is None:
        return None
    with suppress(TypeError, ValueError, RecursionError):
        return json.dumps(result, ensure_ascii=False)  # as LangChain does
    is_data = isinstance(result, (dict, list, tuple)) or hasattr(type(result), "shape")
    if not is_data and " at 0x" not in str(result):
        return None
    return ResultReader(ToolResult(result), meter.ctx).text


def _is_records(result: Any) -> bool:
    """Return whether a tool's result is data that LangChain would mistake for content blocks."""
    if not isinstance(result, (list, tuple)) or current_meter() is None:
        return False
    is_plain = all(isinstance(each, (str, dict)) for each in result)
    is_content = any(isinstance(each, dict) for each in result) and all(map(_is_block, result))
    return is_plain and not is_content


def _is_block(item: str | dict[str, Any]) -> bool:
    if isinstance(item, str):
        return True
    keys = item.keys() - _BLOCK_OPTIONS - ({"id"} if str(item.get("id"))[:3] == "lc_" else set())
    return bool(keys) and keys <= ({"text"} if item.get("type") == "text" else _BLOCK_CONTENTS)


def _exchanges(messages: list[Any]) -> list[list[Any]]:
    """Split LangChain's messages before each question, leaving out the system's."""
    exchanges: list[list[Any]] = [[]]
    for each in messages:
        if each.type == "human" and exchanges[-1]:
            exchanges.append([])
        if each.type != "system":
            exchanges[-1].append(each)
    return exchanges


def _older_half(messages: list[Any]) -> list[Any]:
    """Return the older half of the history; nothing if the last exchange outweighs all of it."""
    *earlier, last = _exchanges(messages)
    if sum(len(each.text) for each in last) > sum(len(each.text) for each in chain(*earlier)):
        return []
    return [*chain(*earlier[: (len(earlier) + 1) // 2])]


def _answer(turns: list[Any]) -> Any:
    """Return the last turn's content; if a model left it empty, the text beside its tool calls."""
    if _is_blank(last := turns[-1]):
        whole = [each for each in turns if isinstance(each, dict) and "role" in each]
        return said_with_calls(whole[:-1]) or _EMPTY
    return last.get("content") if isinstance(last, dict) else last


def _is_blank(turn: Any) -> bool:
    match turn:
        case {"role": "assistant", "content": str(text), **rest}:
            return not rest and not split_thinking(text)[1].strip()
    return False


def _runnable_of(node: Any) -> Any:
    """Return a step without its fallbacks, whose wrapper cannot forward a ToolNode's methods."""
    return getattr(node.bound, "runnable", node.bound)


def _calls_interrupt(graph: Pregel[Any, Any, Any, Any]) -> bool:
    """Return whether the function of a node, or of a tool of one, names ``interrupt``."""
    for node in graph.nodes.values():
        step = _runnable_of(node)
        for runnable in (step, *getattr(step, "tools_by_name", {}).values()):
            for name in ("func", "afunc", "coroutine"):
                code = getattr(getattr(runnable, name, None), "__code__", None)
                if code is not None and "interrupt" in code.co_names:
                    return True
    return any(_calls_interrupt(inner) for _, inner in graph.get_subgraphs())  # type: ignore[arg-type]  # they are Pregels
