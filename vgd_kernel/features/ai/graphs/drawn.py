"""Compiles a graph that is drawn on the canvas to a LangGraph ``StateGraph``.

Its state has ``msg``, the last message of a branch, and ``inbox``, the messages that wait for
steps. Each branch has its own message, as on wires. An inbox entry is called a *letter*::

    {"to": STEP, "from": STEP, "msg": {...}, "forks": {STEP: the message at that fork}}

A step that asks a person sends itself a letter with a ``question``. So the question is in a
checkpoint before `interrupt` is called, and resuming does not run the node a second time.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import reduce
from typing import Annotated, Any, Protocol, TypedDict

from langchain_core.runnables import RunnableLambda
from langgraph.graph import END, START, StateGraph
from langgraph.types import Command, interrupt

from vgd_kernel.engine.execution.graph_steps import Outcome
from vgd_kernel.engine.execution.shared_state import to_record
from vgd_kernel.features.ai.step_totals import recounted
from vgd_kernel.model.document.graphs import GraphShape
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.message import SHARED_KEYS, UNDEFINED, Message, clone
from vgd_kernel.toolkit.llm.questions import Question

Envelope = dict[str, Any]
Action = Callable[[Any], Awaitable[Any]]

_GATHERING = frozenset({"batch", "join", "sort"})
"""Types that put messages together themselves."""


def _last(before: Message, after: Message) -> Message:
    return after


def _update_inbox(inbox: list[Envelope], change: dict[str, Any]) -> list[Envelope]:
    """The inbox reducer: remove the letters that a step consumed, and add those that it sent."""
    if "step" not in change:
        return list(change["sent"])
    places = [place for place, letter in enumerate(inbox) if letter["to"] == change["step"]]
    taken = set(places[: change["taken"]])
    return [*(letter for place, letter in enumerate(inbox) if place not in taken), *change["sent"]]


class FlowState(TypedDict, total=False):
    """The state of a drawn graph; see the module."""

    msg: Annotated[dict[str, Any], _last]
    inbox: Annotated[list[Envelope], _update_inbox]


class FlowMessage(TypedDict, total=False):
    """The input and output of a drawn graph."""

    msg: Annotated[dict[str, Any], _last]


class Steps(Protocol):
    """Runs a graph's nodes; see `vgd_kernel.engine.execution.graph_steps.GraphSteps`."""

    def describe(self, step: str) -> tuple[str, str]:
        """Return the type and the name of a step."""

    async def take(self, step: str, msgs: Sequence[Message]) -> Outcome:
        """Hand messages to a node."""

    async def answer(self, question: Question, answer: Any) -> Outcome:
        """Resume the node that asked the question."""


class DrawnGraph:
    def __init__(self, shape: GraphShape, steps: Steps, names: Mapping[str, str]) -> None:
        """``names`` maps node IDs to their LangGraph node names."""
        self._shape = shape
        self._steps = steps
        self._names = names
        self._sources = shape.forward_sources()
        self._facts = {id: steps.describe(id) for id in shape.edges}

    def builder(self, wrap: Callable[[Action], Any] | None = None) -> StateGraph[Any]:
        """Return the graph, not compiled.

        Args:
            wrap: For a graph that goes to other code: makes the node of a coroutine function. Such
                a graph takes a plain ``msg``, for which it has a first node; others take `input`.
        """
        shape, names = self._shape, self._names
        graph: StateGraph[Any] = StateGraph(
            FlowState, input_schema=FlowMessage if wrap else FlowState, output_schema=FlowMessage
        )
        firsts = [shape.start] if wrap else shape.targets(shape.start)
        for first in [names[id] for id in firsts] or [END]:
            graph.add_edge(START, first)
        for id, ports in shape.edges.items():
            if id == shape.start and not wrap:
                continue
            targets = [names[target] for target in shape.targets(id)]
            ends = [] if ports and all(ports) else [END]
            action: Any = (
                self._begin if id == shape.start else self._action(id, is_shown=bool(wrap))
            )
            graph.add_node(
                names[id],
                wrap(action) if wrap else action,
                input_schema=FlowState,
                defer=self._waits(id),
                destinations=None if len(ports) > 1 else (*targets, *ends),
            )
            if len(ports) > 1:
                graph.add_conditional_edges(names[id], self._route(id), [*targets, END])
        return graph

    def input(self, msg: Message) -> dict[str, Any]:
        """Return the state update that starts the graph with a message."""
        letters = self._letters(self._shape.start, [(0, msg)], {"forks": {}})
        return {"msg": msg, "inbox": {"sent": letters}}

    def _waits(self, id: str) -> bool:
        """Return whether a step joins branches."""
        return len(self._sources[id]) > 1 or self._facts[id][0] in _GATHERING

    def _upstream(self, id: str) -> set[str]:
        """Return the steps that have a path to a step."""
        return set(reachable(self._sources[id], self._sources.__getitem__))

    def _route(self, id: str) -> RunnableLambda[FlowState, list[str]]:
        """Return the conditional edge of a node with several outputs."""

        def route(state: FlowState) -> list[str]:
            letters = [letter for letter in state["inbox"] if letter["from"] == id]
            targets = dict.fromkeys(letter["to"] for letter in letters if "question" not in letter)
            return [self._names[target] for target in targets] or [END]

        async def aroute(state: FlowState) -> list[str]:
            return route(state)

        return RunnableLambda(route, aroute, name="route")

    async def _begin(self, state: FlowState) -> Command[Any]:
        update = self.input(state.get("msg") or {})
        return self._command(self._shape.start, update, update["inbox"]["sent"])

    def _action(self, id: str, *, is_shown: bool) -> Action:
        """Build a step's function; with ``is_shown``, it writes ``msg`` even in mid-branch."""
        upstream = self._upstream(id) if self._waits(id) else set()
        again = self._names[id]

        async def step(state: FlowState) -> Command[Any]:
            inbox = state["inbox"]
            mine = [letter for letter in inbox if letter["to"] == id]
            if not mine:
                return Command()
            if any(letter["to"] in upstream for letter in inbox):
                return Command(goto=again)  # a branch is still at an inner meeting place
            first = mine[0]
            if "question" in first:
                taken, outcome = [first], await self._answered(first["question"])
            else:
                count = next((n for n, each in enumerate(mine) if "question" in each), len(mine))
                taken = mine[:count]
                opened = self._joined(id, taken)
                first = opened[0]
                outcome = await self._steps.take(id, [clone(letter["msg"]) for letter in opened])
            sent = [(port, _without_request(msg)) for port, msg in outcome.sent]
            letters = self._letters(id, sent, first)
            for question in outcome.questions:
                record = {**to_record(question), "msg": _without_request(question.msg)}
                letters.append({"to": id, "from": id, "question": record, "forks": first["forks"]})
            update: dict[str, Any] = {"inbox": {"step": id, "taken": len(taken), "sent": letters}}
            if sent and (is_shown or not letters):
                update["msg"] = sent[-1][1]
            is_left = len(mine) > len(taken) or bool(outcome.questions)
            return self._command(id, update, letters, [again] if is_left else [])

        return step

    async def _answered(self, record: dict[str, Any]) -> Outcome:
        question = Question(**clone(record))
        answer = question.accept(interrupt(question.to_json()))
        return await self._steps.answer(question, answer)

    def _command(
        self, id: str, update: dict[str, Any], letters: list[Envelope], more: Sequence[str] = ()
    ) -> Command[Any]:
        is_routed = len(self._shape.edges[id]) > 1
        targets = [] if is_routed else [self._names[letter["to"]] for letter in letters]
        return Command(update=update, goto=list(dict.fromkeys([*targets, *more])))

    def _letters(self, id: str, sent: list[tuple[int, Message]], read: Envelope) -> list[Envelope]:
        """Address a step's output messages to the next steps, recording a fork if there is one."""
        ports, forks = self._shape.edges[id], read["forks"]
        pairs = [(target, msg) for port, msg in sent if ports for target in ports[port]]
        if len({target for target, _ in pairs}) > 1:
            base = sent[0][1] if len(sent) == 1 else read.get("msg", {})
            forks = {**{step: msg for step, msg in forks.items() if step != id}, id: base}
        return [{"to": target, "from": id, "msg": msg, "forks": forks} for target, msg in pairs]

    def _joined(self, id: str, letters: list[Envelope]) -> list[Envelope]:
        """Merge the letters into one if each is from a different branch; otherwise keep them."""
        if len(letters) < 2 or self._facts[id][0] in _GATHERING:
            return letters
        if len({letter["from"] for letter in letters}) < len(letters):
            return letters
        joined = reduce(_join, letters)
        branches = {
            self._facts.get(letter["from"], ("", ""))[1] or letter["from"]: letter["msg"].get(
                "payload"
            )
            for letter in letters
        }
        return [{**joined, "msg": {**recounted(joined["msg"]), "branches": branches}}]


def node_name(text: str) -> str:
    """Return an ID or name without the characters that LangGraph reserves."""
    name = text.replace(":", "_").replace("|", "_")
    return f"{name}_node" if name.startswith("__") else name


def _join(earlier: Envelope, later: Envelope) -> Envelope:
    """Three-way merge the letters of two branches, with their last common fork as the base."""
    forks = {step: msg for step, msg in earlier["forks"].items() if step in later["forks"]}
    base: Message = next(reversed(forks.values()), {})
    return {"msg": merge(base, earlier["msg"], later["msg"]), "forks": forks}


def _without_request(msg: Message) -> Message:
    if SHARED_KEYS.isdisjoint(msg):
        return msg
    return {key: value for key, value in msg.items() if key not in SHARED_KEYS}


def merge(base: Any, earlier: Any, later: Any) -> Any:
    """Three-way merge the values of two parallel branches; UNDEFINED marks an absent value.

    Objects merge by key, and lists that both have added to get both additions. Of two other
    changes of one value the later one counts.

    >>> merge({"log": [0]}, {"log": [0, 1], "a": 1}, {"log": [0, 2], "b": 2})
    {'log': [0, 1, 2], 'a': 1, 'b': 2}
    """
    if _same(base, later):
        return earlier
    if _same(base, earlier):
        return later
    if isinstance(earlier, dict) and isinstance(later, dict):
        before = base if isinstance(base, dict) else {}
        merged = {
            key: merge(*(side.get(key, UNDEFINED) for side in (before, earlier, later)))
            for key in {**earlier, **later}
        }
        return {key: value for key, value in merged.items() if value is not UNDEFINED}
    start = [] if base is UNDEFINED else base
    if all(isinstance(side, list) for side in (start, earlier, later)):
        count = len(start)
        if _same(start, earlier[:count]) and _same(start, later[:count]):
            return earlier + later[count:]
    return later


def _same(one: Any, other: Any) -> bool:
    """Return whether a value is unchanged: a clone of it counts, as do arrays, tables and NaN."""
    if one is other or type(one) is not type(other):
        return one is other
    if isinstance(one, dict):
        return one.keys() == other.keys() and all(_same(one[key], other[key]) for key in one)
    if isinstance(one, (list, tuple)):
        return len(one) == len(other) and all(map(_same, one, other))
    if hasattr(one, "equals"):
        return bool(one.equals(other))
    if hasattr(one, "tobytes"):
        return bool(one.shape == other.shape and one.tobytes() == other.tobytes())
    return (one == other) is True or (one != one and other != other)
