"""`Node`, the base class of node types, with `NodeSpec` and the field declarations.

A node type is one frozen pydantic class. It provides the palette entry, the form (JSON Schema), the
validation, the defaults, the help (its docstring, in Markdown) and the mapping to Node-RED's JSON:

    class Upper(Node):
        '''Converts `payload` to uppercase.'''

        spec = NodeSpec(type="upper", category="function", color="#E2D96E", icon="font")
        prefix: str = text_field("", title="Prefix")

        def start(self, ctx: Context) -> Receive:
            send = ctx.send

            def receive(msg: Message) -> None:
                msg["payload"] = self.prefix + str(msg.get("payload", "")).upper()
                send(msg)

            return receive

The config holds only what the document holds. State that outlives a message belongs in
``ctx.state``. Resources such as sockets and tasks live in the closure, and ``ctx.on_close`` closes
them.
"""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable, Container, Iterable, Mapping
from dataclasses import field, replace
from typing import TYPE_CHECKING, Any, ClassVar, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, ValidationError
from pydantic.config import JsonDict

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.catalog.port_types import Shape
from vgd_kernel.model.catalog.summaries import Phrase
from vgd_kernel.model.catalog.traits import CategoryTraits, Traits
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import (
    CHANGE_FIELD,
    ExpressionError,
    NodeConfigError,
    Problem,
    Severity,
    field_problem,
    is_sentence,
    wanted,
)
from vgd_kernel.model.field_modes import layout_of, with_implied_modes, without_other_modes
from vgd_kernel.model.form import Browse, Form
from vgd_kernel.model.message import Message
from vgd_kernel.model.migrations import VERSION, version_of
from vgd_kernel.toolkit.security.guard import Reach
from vgd_kernel.toolkit.security.redaction import redact_code

if TYPE_CHECKING:
    from vgd_kernel.model.document.expand import Expanded
    from vgd_kernel.toolkit.runtime.folders import Input


Role = Literal[
    "calls tools", "tool", "conversation", "reply", "public", "input", "stream", "collector",
    "graph", "step output", "runs notebook", "combines inputs", "python code", "starts batches",
    "writes prompts", "outside text", "lists inputs", "only computes", "starts loop", "ends loop",
]  # fmt: skip
"""A behavior that a feature's node type declares to the core.

- ``calls tools``: its field ``tools`` lists the ids of nodes that it calls and is placed with.
- ``tool``: a *link out* node in return mode behind it gives its answer.
- ``conversation``: it holds conversations in memory, so it has one replica.
- ``reply``: it answers a conversation, and is placed with the node that holds it.
- ``public``: other people call it, so pins do not apply in its flow.
- ``input``: `LiveRun.call` sends to it when the flow has no single *link in* or *inject* node.
- ``writes prompts``: given a table, it makes the next model node ask about each row.
- ``outside text``: it sends text that others wrote, which a model must not take for instructions.
- ``stream``: it is in the ``data`` category, but works on a stream of messages, not on one table.
- ``collector``: when its field ``mode`` is ``collect``, it makes one result of several messages.
- ``graph``: it runs other nodes as its steps, which are placed with it
  (`vgd_kernel.model.document.graphs`).
- ``step output``: it hands what the node in its field ``step`` sends to that node's graph.
- ``runs notebook``: a kernel runs the file in its field ``notebook``, which follows renames.
- ``combines inputs``: it makes one result of what arrives on several wires.
- ``lists inputs``: its ``order`` lists its senders as they are wired, whatever their positions.
- ``only computes``: its code has no side effect, so ``output()`` may run it again.
- ``python code``: its field ``code`` is Python code, which runs as that of a *python* node does.
- ``starts batches``: it runs the steps after it as a batch for each event, and they are placed with
  it (`PlatformContext.run_batch`).
- ``starts loop``: it runs the steps after it for each item, and they are placed with it
  (`vgd_kernel.model.document.loops`).
- ``ends loop``: it gets the results of such a loop, and the steps after it run once.
"""

BUILTIN_MODULES = ("vgd_kernel.nodes.", "vgd_kernel.features.")
"""The module name prefixes of built-in types."""

_OWN_TYPES = frozenset(
    {"notebook variable", "python", "sandbox", "stand in", "trace", "wire out", "wire shift"}
)
"""The types in `vgd_kernel.nodes` that Node-RED does not have."""

Receive = Callable[[Message], None] | Callable[[Message], Awaitable[None]]
"""A message handler, which may be ``async``."""

FindService = Callable[[type[Any]], Any]
"""Returns the service that implements a protocol."""

FiresOn = Literal["input", "start", "events"]
"""A node's trigger besides its input messages.

- ``input``: it has no other trigger.
- ``start``: the start of the flow, if nothing is wired into the node.
- ``events``: a timer, request or other event that the node waits for without doing further work.
"""

TYPED_INPUTS = (
    "msg", "flow", "global", "str", "num", "bool", "json", "bin", "date", "jsonata", "env", "re",
)  # fmt: skip
"""Node-RED's typed inputs, in its order."""

DOCUMENT_FIELDS = frozenset(
    {"id", "type", "z", "g", "x", "y", "w", "h", "wires", "d", "l", "vgd", VERSION}
)
"""Keys of an entry that belong to the document, never to a node's config."""

TOLERANT = "tolerant"
"""Key of pydantic's validation context that is true while `Node.load` reads a config."""


@dataclass(frozen=True, slots=True)
class OutputsFrom:
    """The number of output ports, read from the config.

    Attributes:
        field: The name of the config field, as in the flow file.
        by: ``value`` if the field is the number of ports, or ``length`` if it is a list with one
            item per port.
    """

    field: str
    by: Literal["value", "length"] = "value"

    def count(self, raw: Mapping[str, Any]) -> int:
        """Return an entry's number of ports, or 1 if the field is missing or invalid."""
        value = raw.get(self.field)
        if self.by == "length":
            return len(value) if isinstance(value, (list, tuple)) else 1
        try:
            return max(0, int(value if value is not None else 1))
        except TypeError, ValueError:
            return 1


RunIn = Literal["loop", "thread", "process", "dask"]
"""The place where a node's work runs: the event loop, or through `services.HeavyWork`."""

_LABELS: JsonDict = {
    "loop": "Event loop",
    "thread": "Thread",
    "process": "Separate process",
    "dask": "Dask cluster",
}


def run_in_field(default: RunIn = "loop") -> Any:
    """Declare the field that selects where a node's work runs."""
    return Field(
        default=default,
        title="Run in",
        description=(
            "Long-running tasks block the flow unless they run separately. Results stay in order."
        ),
        json_schema_extra={"x-vgd": {"labels": _LABELS}},
    )


@dataclass(frozen=True, slots=True)
class NodeSpec(CategoryTraits):
    """Metadata for a node type.

    The palette and the canvas read these fields.

    Attributes:
        type: The unique Node-RED type name.
        category: The palette category. `CategoryTraits` lists the behavior that follows from it.
        color: The background color on the canvas, as ``#RRGGBB``.
        icon: The name of a canvas icon (see ``labextension/src/canvas/icons.tsx``).
        label: The name in the palette. Defaults to the type.
        labels: Labels for an unnamed node. The first match is used, or else `label`.
        marks: Suffixes shown after the node's name. The first match is used.
        summary: Templates for a second line, which says what the node does; see `summaries`.
        summary_replaces_label: The summary says what `labels` say. If the label contains all of it,
            the second line is the name of the type instead.
        output_labels: A tooltip for each port.
        button: ``press`` sends an empty message to the node. ``toggle`` enables or disables it.
        align_right: Show the icon on the right, as sinks such as debug do.
        displays: The node shows an image below itself, so the layout reserves space for it.
        hidden: Only the platform adds this node. It is not in the palette, and its errors are
            attributed to the upstream node.
        tags: Search keywords, such as its names in other tools. In the palette, ``input`` puts it
            first in its category, and ``output`` last.
        best_for: Lowercase searches for which it is the first result, even before a type of that
            name.

    The form and the node's Python method read these.

    Attributes:
        form: How the form shows the fields, see `form`.
        browse: The fields that hold paths, and the dropped files that the type opens.
        positional: The fields that its method accepts positionally. Defaults to the first one.
        table_mode: A boolean field that makes the node a table step with one output. The canvas
            sets it in a node that is added after a table. Only then does the form show the node's
            ``preview``, which is not its result, and a button that tries it on a few rows.

    The engine and the checks read these.

    Attributes:
        inputs: 0 or 1.
        outputs: The number of output ports, or the config field that determines it.
        config: This is a config node. It has no ports, is not drawn, and is referenced by ID.
        passes_through: Every message is passed on immediately and unchanged. A cycle of only such
            nodes would never end, so it is rejected.
        forwards: Every message is passed on immediately, but may be modified. A cycle of such nodes
            causes a warning.
        accepts: The types of the input message properties; see `port_types`. Any by default.
        gives: The types of the output message properties, on every port. Unknown by default.
        keeps: The incoming message is passed on, so its other properties keep their types.
        hears: The events that the engine delivers without a wire: errors, status changes,
            completions or receipts (`receipts`).
        gives_way: The type is a fallback for a community node of the same type, which takes
            precedence if it is installed.
        modules: Optional modules that the node imports when it starts. If one is missing, a problem
            is reported and the node is skipped.
        extra: The visualgriddev extra that provides these modules, named in that problem.
        needs: The fields that define its work, such as ``rules.column`` for one in a list of rows.
            If all are empty or a row omits one, an unknown or inactive field stops the node.
        step: The node is a workflow step. It passes on the results of upstream steps, and can wait
            for several of them (`PlatformContext.upstream`).
        run_in: Where the work runs by default. Function-based types have a field for this. A class
            passes its work to `HeavyWork` in `start`.
        shares: What nodes of a built-in type share in memory beyond what their entries show, which
            decides whether ``vgd serve --processes`` may run them in another process: ``nothing``;
            ``settings``, for a config node of which each process can have a copy; ``sockets``, with
            all TCP and UDP nodes; or ``anything``.
        roles: How placement, subflows, pins and calls treat the type; see `Role`.

    The sandbox reads these.

    Attributes:
        reaches: What a built-in type accesses outside a sandbox: ``nothing``; a comma-separated
            list of ``files``, ``network`` and ``processes``; or a phrase that completes "this node
            ...", which counts as all three. A sandboxed flow rejects a type that declares nothing,
            and one that accesses something unless it is ``guarded`` or allowed by name. A node that
            connects only through a config node accesses nothing itself. A method
            ``oversteps(policy)`` takes precedence, and is the only option for a package's type.
        reaches_if: The name of a field or property. While it is false, the node accesses only its
            own file (`folders.default_file`).
        guarded: The built-in type checks every path and host with the `guard`, so the policy's
            paths and hosts apply instead of its type name. `Node.reach` reports the exceptions.
    """

    type: str
    category: str
    color: str
    icon: str
    label: str = ""
    labels: tuple[Label, ...] = ()
    marks: tuple[Label, ...] = ()
    inputs: Literal[0, 1] = 1
    outputs: int | OutputsFrom = 1
    output_labels: tuple[str, ...] = ()
    button: Literal["", "press", "toggle"] = ""
    align_right: bool = False
    displays: bool = False
    config: bool = False
    passes_through: bool = False
    forwards: bool = False
    accepts: Shape = field(default_factory=dict)
    gives: Shape = field(default_factory=dict)
    keeps: bool = False
    hears: Literal["", "error", "status", "complete", "receipt"] = ""
    gives_way: bool = False
    hidden: bool = False
    modules: tuple[str, ...] = ()
    extra: str = ""
    step: bool = False
    run_in: RunIn = "loop"
    tags: tuple[str, ...] = ()
    form: Form = field(default_factory=dict)
    reaches: str = ""
    reaches_if: str = ""
    shares: Literal["nothing", "settings", "sockets", "anything"] = "anything"
    roles: tuple[Role, ...] = ()
    guarded: bool = False
    best_for: tuple[str, ...] = ()
    positional: tuple[str, ...] = ()
    browse: Mapping[str, Browse] = field(default_factory=dict)
    needs: tuple[str, ...] = ()
    summary: tuple[Phrase, ...] = ()
    summary_replaces_label: bool = False
    table_mode: str = ""

    @property
    def has_summary(self) -> bool:
        """Whether nodes of this type are drawn with a second line."""
        return bool(self.summary)

    def is_in_table_mode(self, raw: Mapping[str, Any]) -> bool:
        """Return whether an entry of this type has its `table_mode` field set."""
        return raw.get(self.table_mode) is True

    def count_outputs(self, raw: Mapping[str, Any]) -> int:
        """Return the number of output ports of an entry of this type."""
        if self.is_in_table_mode(raw):
            return 1
        return self.outputs.count(raw) if isinstance(self.outputs, OutputsFrom) else self.outputs


class Node(BaseModel, Traits):
    """The base class of all node types. Unknown keys are preserved by the document.

    `Traits` has further methods and flags with which a type describes its behavior.
    """

    # a process uses few of the types: each is built when it is first used
    model_config = ConfigDict(frozen=True, extra="ignore", populate_by_name=True, defer_build=True)
    spec: ClassVar[NodeSpec]
    absent: ClassVar[Mapping[str, Any]] = {}
    """The values that Node-RED assumes for missing fields, where a new node's differ."""

    merges_sent_properties: ClassVar[bool] = False
    """The node builds its own message, and finds properties sent from outside under `GIVEN_KEY`."""
    is_repeatable: ClassVar[bool] = False  # a retry may rerun it, although it uses external systems
    matches_ids: ClassVar[bool] = False  # it recognizes the branches of a message by `_msgid`

    waits_after_steps: ClassVar[bool] = False
    """After workflow steps, `ignores_message` makes the node wait in streams too."""

    name: str = Field(default="", title="Name")

    @classmethod
    def __pydantic_init_subclass__(cls, **kwargs: Any) -> None:
        """Refuse a field that would collide with the document's own keys.

        Raises:
            TypeError: A field is called like a key of the document, such as ``x`` or ``wires``.
        """
        super().__pydantic_init_subclass__(**kwargs)
        keys = {info.alias or name for name, info in cls.model_fields.items()}
        taken = sorted(DOCUMENT_FIELDS & keys)
        if taken:
            raise TypeError(
                f"{cls.__name__} uses reserved field names: {', '.join(taken)}. Rename these "
                "fields."
            )

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Convert an entry from an older format of a type of Node-RED or of another package."""
        return dict(raw)

    @classmethod
    def follows_node_red(cls) -> bool:
        """Return whether Node-RED has this type, so that it runs with invalid fields as it would.

        Any other node is skipped if a field is invalid.
        """
        is_core = cls.__module__.startswith(BUILTIN_MODULES[0]) and cls.spec.type not in _OWN_TYPES
        return is_core or cls.spec.gives_way

    @classmethod
    def has_version(cls) -> bool:
        """Return whether this is one of our own types, whose entries store their version."""
        return cls.__module__.startswith(BUILTIN_MODULES) and not cls.follows_node_red()

    @classmethod
    def stamp(cls) -> dict[str, int]:
        """Return the version that a new entry stores beside its fields, if its type has one."""
        return {VERSION: version_of(cls.spec.type)} if cls.has_version() else {}

    @classmethod
    def _completed(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Return an entry in the current format, with the modes that its fields imply.

        Raises:
            NodeConfigError: A newer release stored the entry.
        """
        if VERSION in raw and cls.has_version():
            known = version_of(cls.spec.type)
            if raw[VERSION] not in range(known + 1):
                seen = f"Got {raw[VERSION]!r}: a newer release of VisualGridDev saved this node"
                problem = Problem(
                    severity="error",
                    node=str(raw.get("id", "")),
                    type=cls.spec.type,
                    field=VERSION,
                    seen=seen,
                    expected=f"at most {known}",
                    action="Upgrade VisualGridDev.",
                )
                raise NodeConfigError((problem,))
        entry = cls.upgrade(raw)
        return entry if cls.follows_node_red() else with_implied_modes(layout_of(cls), entry)

    @classmethod
    def _with_variables(
        cls, entry: Any, lookup: Callable[[str], Any], optional: Container[str] = ()
    ) -> Any:
        """Return an entry with the variables substituted that its fields name.

        Only the ``optional`` variables, which are the fields of a form, may be None.
        """
        return entry

    @classmethod
    def _cut_graphs(cls, flow: Expanded) -> Expanded:
        """Return a flow with the graphs that nodes of this type start; for the role ``graph``."""
        return flow

    @classmethod
    def parse(cls, raw: Mapping[str, Any]) -> Self:
        """Parse and validate the config in a document entry.

        Args:
            raw: The entry, with keys as in the flow file. Document fields and unknown keys are
                ignored.

        Raises:
            NodeConfigError: One or more fields are invalid.
        """
        data = {k: v for k, v in cls._completed(raw).items() if k not in DOCUMENT_FIELDS}
        try:
            try:
                return cls.model_validate(data)
            except ValidationError:
                if cls.follows_node_red():
                    raise
                # a form does not validate the fields that it hides, and they have no effect
                return cls.model_validate(without_other_modes(layout_of(cls), data))
        except ValidationError as error:
            raise cls._refused(raw, error) from None

    @classmethod
    def _refused(cls, raw: Mapping[str, Any], error: ValidationError) -> NodeConfigError:
        aliases = (info.alias for info in cls.model_fields.values() if info.alias)
        problems = config_problems(cls.spec.type, {*cls.model_fields, *aliases}, raw, error)
        return NodeConfigError(tuple(problems))

    @classmethod
    def load(cls, raw: Mapping[str, Any]) -> Self:
        """Parse an entry as leniently as Node-RED does; see `follows_node_red` for runs.

        A missing field gets its value from `absent`. An invalid path, expression or number is kept
        until it is used. Any other invalid field is treated as missing.

        Raises:
            NodeConfigError: A required field is invalid.
        """
        entry = cls._completed({**cls.absent, **raw})
        data = {key: value for key, value in entry.items() if key not in DOCUMENT_FIELDS}
        # Each round drops the invalid fields, so that they get their defaults. It ends when the
        # config is valid or no field is left to blame.
        while True:
            try:
                return cls.model_validate(data, context={TOLERANT: True})
            except ValidationError as error:
                wrong = {str(item["loc"][0]) for item in error.errors() if item["loc"]}
                if not wrong & data.keys():
                    raise cls._refused(raw, error) from None
                data = {key: value for key, value in data.items() if key not in wrong}

    def to_raw(self) -> dict[str, Any]:
        """Serialize the node as a document entry: its type, config and version, as JSON values."""
        fields = self.model_dump(mode="json", by_alias=True)
        return {"type": self.spec.type, **fields, **self.stamp()}

    def is_source(self) -> bool:
        """Return whether the node can send messages without receiving any."""
        return not self.spec.inputs

    def listens_or_repeats(self) -> bool:
        """Return whether the node is a source that can still send when its flow is idle.

        It listens for events from outside, or repeats. A flow without such a node is a batch.
        """
        spec = self.spec
        is_passive = spec.config or spec.hears or not spec.outputs
        return self.is_source() and not is_passive and self.fires_on() != "start"

    def can_be_first_step(self) -> bool:
        """Return whether the node starts a pipeline if no wire leads to it.

        It then gets one empty message when the user or a job runs the flow, but none when a
        program starts the flow to send its own messages.
        """
        return False

    def ignores_message(self) -> bool:
        """Return whether the node's work depends on nothing in its message. Defaults to False.

        Its wires are then dependencies: in a batch, the engine runs it once, after all branches of
        one event, and not at all if one of them has failed.
        """
        return False

    def reads_from(self, msg: Message) -> bool:
        """Return whether one message has data for a node that otherwise `ignores_message`.

        The node handles such a message at once, as a node that does not wait would.
        """
        return False

    def combines_inputs(self) -> bool:
        """Return whether the node itself makes one result of the messages on its wires."""
        return self.spec.step or "combines inputs" in self.spec.roles

    def fires_on(self) -> FiresOn:
        """Return the node's triggers, other than a message or a click on its button.

        A pinned node sends its pinned output at these times.
        """
        listens = self.is_source() and self.spec.listens_as_source
        if listens or self.spec.hears:
            return "events"
        return "start" if self.spec.inputs and self.is_source() else "input"

    def input_files(self) -> Iterable[Input]:
        """Return the files that the node refers to, so that a worker can check them at startup."""
        return ()

    def reach(self) -> Reach:
        """Return the paths and hosts in the node's fields, for the checks before startup."""
        files = [file for file in self.input_files() if not file.is_module]
        return Reach(
            read=[file.name for file in files if file.access == "read"],
            write=[file.name for file in files if file.access != "read"],
        )

    def uses_folder(self) -> bool:
        """Return whether the node needs the flow's folder as its thread's working directory.

        A run without such a node saves the cost of changing the directory.
        """
        # The code of a package may open any file, so only built-in types can go without.
        is_built_in = type(self).__module__.startswith(BUILTIN_MODULES)
        return not is_built_in or self.spec.may_use_relative_paths

    def runs_file_code(self) -> bool:
        """Return whether the node's user code refers to files by relative path."""
        return False

    def starts_late(self) -> bool:
        """Return whether `start` has no side effects, so that the node can start lazily.

        Such a node can be started on its first message, which speeds up flows with thousands of
        nodes. Called only for valid configs. Defaults to False.
        """
        return False

    def makes_parts(self) -> Literal["", "result", "stream"]:
        """Return how the node sends several messages with one input's ID, if it does.

        ``result`` means in one call to ``ctx.emit``, and ``stream`` in several calls. If sinks rely
        on message IDs, the engine gives each message its own.
        """
        return ""

    def holding_mode(self) -> str:
        """Return a value that must be unchanged for an edited node to inherit the buffer."""
        return ""

    @property
    def only_reads(self) -> bool:
        """Whether the node never modifies messages or their contents. Defaults to False.

        The node can pass on the message or part of it, but only to its own outputs. Such nodes can
        share one object instead of each receiving a clone. If this is always true for a type,
        declare ``only_reads: ClassVar[bool] = True``.
        """
        return False

    def examine(self, service: FindService) -> Iterable[tuple[str, Exception]]:
        """Yield a field and an error for each problem that only a service can detect.

        Called during validation, before anything starts. Most types yield nothing.

        Args:
            service: Returns the implementation of a protocol of `vgd_kernel.model.services`.
        """
        return ()

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        """Return the options that the node's service provides for a field, such as models.

        The form calls this for fields with the ``offered`` widget, using its draft as the config
        along with the node's secrets. The flow is not running at that point. A `FlowError` is shown
        next to the field. The draft's config nodes are available from the ``ConfigNodes`` service.
        """
        return ()

    def start(self, ctx: Context) -> Receive | None:
        """Start the node in a run.

        Args:
            ctx: The node's runtime API, valid until the node is stopped.

        Returns:
            The message handler, or None for a node that only sends.
        """
        raise NotImplementedError(f"{type(self).__name__}.start")


def text_field(default: str = "", *, title: str, description: str = "", **kwargs: Any) -> Any:
    """Declare a one-line text field."""
    return Field(default=default, title=title, description=description, **kwargs)


def typed_field(
    default: Any = "",
    *,
    title: str,
    type_field: str,
    types: tuple[str, ...] = TYPED_INPUTS,
    description: str = "",
    when: Mapping[str, tuple[str, ...]] | None = None,
    **kwargs: Any,
) -> Any:
    """Declare the value field of a typed input. ``type_field`` is the field with its type.

    Declare the type field with :func:`hidden_field`, so that the form shows both as one control.
    With ``when``, the field is shown only while other fields have the given values.
    """
    hint: JsonDict = {"widget": "typed", "typeField": type_field, "types": list(types)}
    if when:
        hint["when"] = {name: list(values) for name, values in when.items()}
    extra: JsonDict = {"x-vgd": hint}
    return Field(
        default=default, title=title, description=description, json_schema_extra=extra, **kwargs
    )


def hidden_field(default: Any = "", **kwargs: Any) -> Any:
    """Declare a field that the form does not show on its own."""
    return Field(default=default, json_schema_extra={"x-vgd": {"widget": "hidden"}}, **kwargs)


def code_field(
    default: str = "", *, title: str, language: str, description: str = "", **kwargs: Any
) -> Any:
    """Declare a code editor; ``language`` is ``python``, ``javascript``, ``json``, ``mustache``.

    A language that starts with ``=`` names the field that holds the language.
    """
    extra: JsonDict = {"x-vgd": {"widget": "code", "language": language}}
    return Field(
        default=default, title=title, description=description, json_schema_extra=extra, **kwargs
    )


def config_field(
    type_name: str, *, title: str, required: bool = False, description: str = "", **kwargs: Any
) -> Any:
    """Declare a field that references a config node by ID.

    Args:
        type_name: The type of the config node.
        title: The field label.
        required: Whether the node needs the config node to work.
        description: The tooltip. By default, it shows the type.
        kwargs: See `pydantic.Field`.
    """
    extra: JsonDict = {"x-vgd": {"widget": "config", "type": type_name, "required": required}}
    text = description or f"ID of a {type_name} node."
    return Field(default="", title=title, description=text, json_schema_extra=extra, **kwargs)


def config_references(cls: type[Node]) -> Iterable[tuple[str, str, bool]]:
    """Yield (field as in the flow file, type, required) for each field that names a config node."""
    for name, declared in cls.model_fields.items():
        extra = declared.json_schema_extra
        hint = extra.get("x-vgd") if isinstance(extra, dict) else None
        if isinstance(hint, dict) and hint.get("widget") == "config":
            yield declared.alias or name, str(hint["type"]), bool(hint["required"])


def nodes_field(default: Any, *, title: str, description: str = "", **kwargs: Any) -> Any:
    """Declare a list of node IDs on the same tab, selected with checkboxes. Null means all."""
    extra: JsonDict = {"x-vgd": {"widget": "nodes"}}
    return Field(
        default=default, title=title, description=description, json_schema_extra=extra, **kwargs
    )


WARNING_TYPE = "doubt"
"""The pydantic error type of warnings, which do not keep the node from running."""


def config_problems(
    type_name: str, fields: Container[str], raw: Mapping[str, Any], error: ValidationError
) -> list[Problem]:
    """Return a problem for each field of an entry that pydantic rejects."""
    node_id = str(raw.get("id", ""))
    problems = []
    for item in error.errors(include_url=False):
        field = ".".join(str(part) for part in item["loc"]) or "config"
        text = item["msg"].removeprefix("Value error, ")
        severity: Severity = "warning" if item["type"] == WARNING_TYPE else "error"
        # A validator of the whole node has no location, but its text may start with "FIELD: ".
        named = re.match(r"(\w+): (.+)", text) if field == "config" else None
        if named is not None and named[1] in fields:
            field, cause = named.groups()
            problem = field_problem(node_id, type_name, field, ExpressionError(cause))
            problems.append(replace(problem, severity=severity))
            continue
        text = wanted(item)
        # pydantic passes on a validator's error as text, which may have the form "SEEN; expected
        # EXPECTED. ACTION".
        cause, separator, remedy = text.partition("; expected ")
        # The value is redacted before it is cut, or part of a secret could go unrecognized.
        seen = redact_code(f"Got {item.get('input')!r}")[:120]
        expected = action = ""
        is_quoted = True
        if separator:
            seen = f"{seen}: {cause}"
            expected, _, action = remedy.partition(". ")
        elif is_sentence(text):
            is_quoted = bool(item["loc"])  # without a location, the value is the whole config
            seen = f"{seen}: {text}" if is_quoted else text
        else:
            expected = text
        problems.append(
            Problem(
                severity=severity,
                node=node_id,
                type=type_name,
                field=field,
                seen=seen,
                expected=expected,
                action=action or CHANGE_FIELD,
                value_type=type(item.get("input")).__name__ if is_quoted else "",
            )
        )
    return problems
