"""The ``langgraph`` node: runs a group, subflow or Python object as a checkpointed graph."""

from collections.abc import Iterable, Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field, model_validator

from vgd_kernel.features.ai.graph_model import (
    Durability,
    Graphs,
    GraphSettings,
    Source,
    cut_wires,
    graph_file,
    reserved_keys,
    source_of,
)
from vgd_kernel.features.ai.nodes._question_routes import serve_questions, url_field
from vgd_kernel.model import Context, Label, NodeSpec, Receive, code_field, text_field
from vgd_kernel.model.document.expand import Expanded
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.runtime.folders import Input
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials

_FORM = {
    "source": hint(
        labels={"drawn": "drawn after this node", "import": "imported", "code": "written here"}
    ),
    "graph": hint(when={"source": ["import"]}),
    "code": hint(when={"source": ["code"]}),
    "context": hint(when={"source": ["import", "code"]}),
    "configurable": hint(when={"source": ["import", "code"]}),
    "durability": hint(
        labels={
            "auto": "after each step if it asks for human input, otherwise at the end",
            "step": "after each step",
            "exit": "at the end, and when it pauses or fails",
        }
    ),
    "most_steps": hint(section="Limits", half=True),
    "at_once": hint(section="Limits", half=True),
    "most_threads": hint(section="Limits"),
}


class LangGraph(NodeWithCredentials):
    """Runs the group or subflow that contains it as a LangGraph, with checkpoints.

    **Drawn**: every downstream node inside its group (or subflow, or tab) is a step; outgoing wires
    carry the results. A *switch* is a conditional edge, and a wire back makes a loop. Where
    parallel branches meet, the step waits for all and gets one message with the changes of each;
    `msg.branches` has their payloads by node name. A *join* node gets them one by one.

    **Imported or written**: `package.module:name`, `./file.py:name`, or code that sets `graph`,
    gives a StateGraph, a compiled graph or a function (also `async`) that returns one. `payload` is
    its input and becomes its final state. A string becomes a user's turn in `messages`, after
    `msg.system` and, in a new thread, `msg.history`; the last turn is the answer.
    `msg.context` and `msg.configurable` extend the fields of the same names. A graph without a
    store gets one that is saved with the checkpoints. You can edit the code while threads wait.
    Its LangChain models are counted in `msg.usage` and limited by the flow's budgets; a *chat
    model* with the same model name supplies the prices.

    **Threads**: `msg.thread`, or else `msg.session`, selects a thread, which resumes from its last
    state; other messages get a thread each. *ask a person*, an agent's approvals and `interrupt()`
    pause a thread until someone answers. A step that fails stops it. The *Questions* panel retries
    it, or resumes from any checkpoint; in Python, use `run.threads()`, `history`, `retry` and
    `go_on`.

    A message inherits the properties of its thread's last result, except those of one question or
    answer, such as `caller` and `sources`. `msg.reset` clears the memory of the steps it reaches.
    After an empty answer or a prompt that is too long, the model step of `create_agent` and steps
    with a `retry_policy` are repeated up to twice. In a written graph, both need a string payload
    and the `add_messages` reducer. A function that builds the graph is called once, or for each run
    if it takes `config` or is a context manager.

    **Checkpoints** are stored with the flow's state: in a deployment, or with
    `flow.run(state="FILE")`. After a crash a thread resumes from its last checkpoint, so the step
    that was in progress runs again. With checkpoints only at the end, the whole graph may run
    again. An input that is redelivered with the same `_msgid` starts no second turn.

    In a drawn graph, a result stays in the thread whose message the step was handling, whatever its
    `_msgid`. If that step has ended or was canceled, the result enters no thread. Only output
    without a known input, as from a timer, goes to the one thread that is at that node.
    """

    spec = NodeSpec(
        type="langgraph",
        category="ai",
        color="#B8D8C8",
        icon="graph",
        reaches="runs a graph written in Python (a drawn graph is sandboxed step by step)",
        reaches_if="_is_written",
        labels=(Label("{graph}", when={"source": ("import",)}),),
        modules=("langgraph",),
        extra="ai",
        roles=("graph",),
        tags=("graph", "agent", "checkpoint", "durable", "workflow", "state", "loop"),
        form=_FORM,
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {"token": "password"}

    source: Source = Field(default="drawn", title="Graph source")
    graph: str = text_field(
        title="Object", description="For example, my_package.agents:graph or ./graph.py:graph."
    )
    code: str = code_field(
        title="Code", language="python", description="Must assign a variable named graph."
    )
    durability: Durability = Field(default="auto", title="Checkpoints")
    most_steps: int = Field(
        default=100,
        ge=1,
        title="Maximum steps",
        description="A thread fails if it takes more steps.",
    )
    at_once: int = Field(default=16, ge=1, le=1024, title="Concurrent messages")
    most_threads: int = Field(
        default=1000,
        ge=1,
        title="Finished threads to keep",
        description="Beyond this number, the oldest are deleted, starting with unnamed threads.",
    )
    url: str = url_field()
    context: dict[str, Any] = Field(
        default={}, title="Context", description="Defaults for runtime.context."
    )
    configurable: dict[str, Any] = Field(
        default={}, title="Configurable", description='Defaults for config["configurable"].'
    )

    @model_validator(mode="before")
    @classmethod
    def _infer_source(cls, raw: object) -> object:
        """Infer ``source`` if it is omitted, as in ``flow.add("langgraph", graph=…)``."""
        if isinstance(raw, dict) and "source" not in raw:
            return {**raw, "source": source_of(raw)}
        return raw

    @checked
    def _check(self) -> LangGraph:
        if self.source == "drawn" and (self.context or self.configurable):
            raise ValueError("source: A drawn graph has no context or configurable. Clear them.")
        if keys := reserved_keys(self.configurable):
            raise ValueError(f"configurable: Cannot set {keys}. Use msg.thread to select a thread.")
        if self.source == "import" and not all(self.graph.partition(":")):
            raise ValueError(
                f"graph: Got {self.graph!r}; expected package.module:name or ./file.py:name."
            )
        if self.source == "code":
            try:
                compile(self.code, "<node>", "exec", dont_inherit=True)
            except SyntaxError as error:
                raise ValueError(f"code: {error.msg} on line {error.lineno}.") from None
        return self

    @classmethod
    def _cut_graphs(cls, flow: Expanded) -> Expanded:
        return cut_wires(flow)

    @property
    def _is_written(self) -> bool:
        return self.source != "drawn"

    def input_files(self) -> Iterable[Input]:
        file = graph_file(self.graph)
        return [Input(file)] if file and self.source == "import" else []

    def start(self, ctx: Context) -> Receive:
        """Restore stored threads and return the handler."""
        settings = GraphSettings(
            self.source, self.graph, self.code, self.durability,
            self.most_steps, self.most_threads, self.at_once, self.context, self.configurable,
        )  # fmt: skip
        receive = ctx.service(Graphs).open(ctx, settings)  # type: ignore[type-abstract]  # protocol
        serve_questions(
            ctx, self.url, self._credentials["token"], lambda question: question.graph == ctx.id
        )
        return receive
