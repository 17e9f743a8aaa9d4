"""The function node: runs user code in JavaScript, TypeScript or Python."""

from collections.abc import Iterable, Mapping
from functools import cached_property, partial
from typing import Any, ClassVar, Literal

from pydantic import Field, model_validator

from vgd_kernel.model import Context, Node, NodeSpec, OutputsFrom, Receive, code_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Item, NumberText, Text, checked, field, field_warning, number
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FindService
from vgd_kernel.nodes.function._javascript.analysis import Needs, without_comments
from vgd_kernel.nodes.function._javascript.bridge import bridge_of
from vgd_kernel.nodes.function._javascript.code import (
    check_modules,
    modules_to_load,
    runs_in_nodejs,
    script_problems,
    unloadable,
    without_types,
)
from vgd_kernel.nodes.function._javascript.confined import ConfinedFunction
from vgd_kernel.nodes.function._javascript.isolate import FileFunction, JavaScriptFunction
from vgd_kernel.nodes.function._javascript.lookahead import sees_only_message
from vgd_kernel.nodes.function._javascript.sidecar import SidecarFunction, twin_of
from vgd_kernel.nodes.function._javascript.simple import SimpleFunction, only_reads, simple
from vgd_kernel.nodes.function._python_code import (
    compile_code,
    is_body,
    load_in_folder,
    mentions_files,
    names,
    receiver,
    start_confined,
)
from vgd_kernel.toolkit.python.code_analysis import python_paths
from vgd_kernel.toolkit.python.environment import installation_of
from vgd_kernel.toolkit.runtime.folders import Input
from vgd_kernel.toolkit.security.confinement import policy_of, sandbox_field

Language = Literal["javascript", "typescript", "python"]


class Library(Item):
    """A module that is imported into a variable."""

    var: Text = Field(default="", title="Name")
    module: Text = Field(default="", title="Module")

    @model_validator(mode="before")
    @classmethod
    def _name_as_module(cls, row: Any) -> Any:
        is_name_only = isinstance(row, dict) and row.keys() == {"var"}
        return {**row, "module": row["var"]} if is_name_only else row


class Function(Node):
    """Runs JavaScript (or TypeScript, or Python) on every message.

    The code is the body of a function with the parameter `msg`.

    **Returns**: a message, or an array with one item per output: a message, an array of messages,
    or null. New objects get the ID of the incoming message.

    **Available objects**: `msg`, `node` (`send`, `done`, `error`, `warn`, `log`, `status`,
    `on("close", …)`, `id`, `name`), `context`, `flow`, `global` (`get`, `set`, `keys`), `env.get`,
    `RED.util`, `Buffer`, `util`, `URL`, `setTimeout`, `setInterval`. JavaScript code can use
    `await`.

    **On start** runs once before the first message. **On stop** runs when the node is stopped.

    JavaScript runs in an isolated V8 engine if that is known to give Node-RED's result, and
    otherwise in Node-RED's runtime, such as with promises, classes or shared objects. If you add
    **Modules** (Node.js built-ins, or npm packages installed with the palette manager or next to
    the flows), it runs in Node.js, restricted by the `code_files` and `code_network` settings.
    Without Node.js, the common parts of `crypto`, `path`, `os`, `querystring`, `url`, `events`,
    `assert`, `stream`, `zlib` and `fs` still work. The code is stopped after the **Timeout** (10
    seconds by default). In Python, use `global_` instead of `global`. TypeScript types are
    stripped, not checked. Enums are supported, but namespaces are not.
    """

    spec = NodeSpec(
        type="function",
        category="function",
        color="#FDD0A2",
        icon="function",
        reaches="nothing",
        shares="nothing",
        outputs=OutputsFrom("outputs"),
        tags=("code", "javascript", "typescript", "python", "script", "js", "snippet"),
        best_for=("code",),
        form={
            "language": hint(
                labels={"javascript": "JavaScript", "typescript": "TypeScript", "python": "Python"}
            ),
            "func": hint(),
            "outputs": hint(),
            "initialize": hint("On start", section="On start"),
            "finalize": hint("On stop", section="On stop"),
            "timeout": hint("Timeout (seconds)", "0: 10 s.", section="Setup"),
            "libs": hint(section="Setup"),
        },
    )
    shows_empty_name: ClassVar[bool] = True

    language: Language = Field(default="javascript", title="Language")
    func: Text = code_field("\nreturn msg;", title="On message", language="=language")
    outputs: int = Field(default=1, ge=0, le=500, title="Outputs")
    timeout: NumberText = Field(default="0", title="Timeout", description="Seconds; 0: 10 s.")
    noerr: int = Field(default=0, title="", json_schema_extra={"x-vgd": {"widget": "hidden"}})
    initialize: Text = code_field("", title="On start", language="=language")
    finalize: Text = code_field("", title="On stop", language="=language")
    libs: list[Library] = Field(default=[], title="Modules")
    sandbox: str = sandbox_field()

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop the empty fields of older flows, so that the defaults apply."""
        optional = ("outputs", "timeout", "noerr", "language")
        entry = {key: value for key, value in raw.items() if value is not None}
        return {key: value for key, value in entry.items() if value != "" or key not in optional}

    @checked
    def _check_libs(self) -> Function:
        if problem := unloadable(self.libs):
            raise field_warning(f"libs: {problem}")
        return self

    @model_validator(mode="after")
    def _check(self) -> Function:
        if self.language == "python":
            for name in ("func", "initialize", "finalize"):
                try:
                    compile_code(getattr(self, name))
                except ExpressionError as error:
                    raise ValueError(f"{name}: {error}") from None
        return self

    @property
    def defers_done(self) -> bool:
        """True for JavaScript, which may be asynchronous and reports completion itself."""
        return self.language != "python"

    def is_source(self) -> bool:
        """Return whether there is On Start code, which may set a timer that sends messages."""
        lines = map(str.strip, self.initialize.splitlines())
        return any(line and not line.startswith(("//", "#")) for line in lines)

    def listens_or_repeats(self) -> bool:
        """Return whether the code may repeat, or On Start may subscribe to a module's events."""
        return "setInterval" in self.initialize + self.func or bool(self.is_source() and self.libs)

    def timeout_s(self) -> float:
        """Return the time limit in seconds, 0 when none is set."""
        return max(0.0, number(self.timeout))

    def examine(self, service: FindService) -> Iterable[tuple[str, Exception]]:
        """Yield the fields whose JavaScript does not parse, or needs a Node.js that is missing."""
        return script_problems(self, service) if self.language != "python" else ()

    def input_files(self) -> Iterable[Input]:
        """Return the files and modules that Python code names."""
        sources = (self.func, self.initialize, self.finalize) if self.uses_folder() else ()
        return [each for source in sources for each in python_paths(source).inputs]

    def uses_folder(self) -> bool:
        """Return whether the code runs in this thread and may open files."""
        return self.language == "python"

    def runs_file_code(self) -> bool:
        """Return whether Python code mentions files."""
        sources = (self.func, self.initialize, self.finalize)
        return self.uses_folder() and any(map(mentions_files, sources))

    def starts_late(self) -> bool:
        """Return whether its code does nothing before the first message."""
        if self.language != "python":
            return (
                (translation := simple(self)) is not None
                and not translation.begin
                and translation.body.is_whole
            )
        return is_body(self.func) and not (self.initialize or self.finalize)

    @property
    def only_reads(self) -> bool:
        return only_reads(self)

    @cached_property
    def sees_only_message(self) -> bool:
        return self.language == "javascript" and sees_only_message(self)

    def makes_parts(self) -> Literal["result", "stream"]:
        """Return "stream" if the code may send messages one by one, otherwise "result"."""
        return "stream" if "send" in self.func or "yield" in self.func else "result"

    def start(self, ctx: Context) -> Receive:
        with field(ctx, "func"):
            if self.language != "python":
                return start_javascript(self, ctx)
            if (policy := policy_of(ctx, self.sandbox)).confined or installation_of(ctx):
                return start_confined(ctx, policy, self.func, self.initialize, self.finalize)
            namespace, where = names(ctx), ctx.name and f"<node {ctx.name}>"
            function = load_in_folder(self.func, namespace, ctx, where=where)
            begin, end = (
                load_in_folder(code, dict(namespace), ctx, where=where and f"{where} {when}")
                if code
                else None
                for code, when in ((self.initialize, "start"), (self.finalize, "stop"))
            )
        if begin is not None:
            begin({})
        if end is not None:
            ctx.on_close(partial(end, {}))
        return receiver(function, ctx)


def start_javascript(config: Function, ctx: Context) -> Receive:
    """Load the code into the fastest engine that supports it, and return its handler."""
    config = without_types(config, ctx.service)
    check_modules(config.libs, ctx)
    if (policy := policy_of(ctx, config.sandbox)).confined:
        return ConfinedFunction(config, ctx, policy).receive
    if _starts_in_sidecar(config, ctx):
        return SidecarFunction(config, ctx).receive
    if (translation := simple(config)) is not None:
        return SimpleFunction(config, ctx, translation, twin_of=twin_of).receive
    if not {"fs", "fs/promises"}.isdisjoint(modules_to_load(config.libs)):
        return FileFunction(config, ctx, twin_of=twin_of).receive
    return JavaScriptFunction(config, ctx, twin_of=twin_of).receive


def _starts_in_sidecar(config: Function, ctx: Context) -> bool:
    """Return whether the node's modules, or context that it reads at startup, need Node.js."""
    if runs_in_nodejs(config.libs, ctx.service, confined=False):
        return True
    keys = bridge_of(ctx).sidecar_keys if config.initialize else ()
    return bool(keys) and Needs(without_comments(config.initialize), ctx).reads(keys)
