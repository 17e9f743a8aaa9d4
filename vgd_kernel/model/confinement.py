"""How far the code of a flow is trusted, and the service that confines what is not.

The policy of a node is the strictest of three: the platform's, those of the flow's *sandbox* nodes,
and that of the sandbox that the node names. So a flow can ask for more confinement, never for less.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, fields
from fnmatch import fnmatchcase
from typing import Any, Literal, Protocol, get_args, runtime_checkable

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.model.node import Receive, config_field
from vgd_kernel.model.run_variables import DUE_TIME_VARIABLE
from vgd_kernel.model.type_names import BUILTIN_PREFIX, builtin_type

SANDBOX_TYPE = "sandbox"

FOLDER = "{folder}"
"""The path rule for the flow's folder; it covers nothing if that is a home directory."""

OUTPUT = "{output}"
"""The path rule for ``output`` in the flow's folder; in a home directory, ``output/NAME``."""

Paths = tuple[tuple[str, ...], tuple[str, ...]]
"""Rules for reading and rules for writing."""

Level = Literal["none", "process", "kernel", "namespaces"]
"""What a machine can do for confined code; each level includes those before it."""

LEVELS: tuple[Level, ...] = get_args(Level)

LEVEL_TEXTS: Mapping[Level, str] = {
    "none": "no sandbox available: sandboxed code cannot start",
    "process": "separate process with resource limits; files and network are not protected",
    "kernel": "limits, Landlock and seccomp",
    "namespaces": "limits, Landlock and seccomp inside bubblewrap",
}

Overstep = Literal[
    "time", "cpu", "memory", "output", "files", "network", "processes", "system", "crash", "refused"
]


class SandboxError(FlowError):
    """Confined code went beyond what its policy allows.

    Attributes:
        kind: What it went beyond.
        code: The same for catch nodes: ``sandbox-time``, ``sandbox-files``, ….
    """

    def __init__(self, text: str, kind: Overstep) -> None:
        """Keep the text and the kind."""
        super().__init__(text)
        self.kind = kind
        self.code = f"sandbox-{kind}"


class CodeError(FlowError):
    """An exception of confined code, of which only texts leave the sandbox.

    Attributes:
        stack: Its traceback.
    """

    def __init__(self, text: str, stack: str = "") -> None:
        """Keep the text and the traceback."""
        super().__init__(text)
        self.stack = stack


@dataclass(frozen=True, slots=True)
class Policy:
    """What the code of a node may do; the service of this name is the policy of the run.

    Attributes:
        confined: Without it code has the rights of the process, and the rest means nothing.
        network: Where it may connect: ``host``, ``host:port``, ``*.example.org``.
        nodes: Types that run although they reach past the sandbox: ``http request``, ``mqtt*``.
        variables: Variables of the process that the flow sees: ``TZ``, ``PLANT_*``.
        time_s: Wall time for one message.
        cpu_s: Processor time for one message.
        memory_mib: Memory of one node, beyond that of the interpreter.
        output_mib: What a node may send, log and store for one message.
        scratch_mib: Size of its scratch folder.
        least_level: Below it the code does not start.
        read: Files and folders that the flow may read: `FOLDER`, `OUTPUT`, absolute paths, or
            paths that start at ``~`` or at the flow's folder.
        write: Those that it may read and change.
        within: The paths of further policies, each of which must allow an access too.
    """

    confined: bool = False
    network: tuple[str, ...] = ()
    nodes: tuple[str, ...] = ()
    variables: tuple[str, ...] = ()
    time_s: float = 30.0
    cpu_s: float = 10.0
    memory_mib: int = 512
    output_mib: int = 64
    scratch_mib: int = 64
    least_level: Level = "process"
    read: tuple[str, ...] = ()
    write: tuple[str, ...] = ()
    within: tuple[Paths, ...] = ()

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Policy:
        """Read what `dataclasses.asdict` wrote and JSON carried."""
        return cls(**{f.name: _frozen(data[f.name]) for f in fields(cls) if f.name in data})

    def layers(self) -> tuple[Paths, ...]:
        """Return all path rules; an access needs a rule in each layer."""
        return (self.read, self.write), *self.within

    def allows(self, host: str, port: int) -> bool:
        """Tell whether code may connect to a host, as it names it.

        >>> policy = Policy(confined=True, network=("*.example.org:443",))
        >>> policy.allows("API.example.org", 443), policy.allows("api.example.org", 80)
        (True, False)
        """
        if not self.confined:
            return True
        name = f"[{host}]" if ":" in host else host.rstrip(".")
        return any(_covers(_with_port(rule), f"{name.lower()}:{port}") for rule in self.network)

    def allows_type(self, type_name: str) -> bool:
        """Tell whether a node type may reach past the sandbox; see `confinement_rules`."""
        rules = (rule.removeprefix(BUILTIN_PREFIX) for rule in self.nodes)
        return not self.confined or any(_covers(rule, type_name) for rule in rules)

    def visible(self, variables: Mapping[str, str]) -> dict[str, str]:
        """Return those variables of the process that the flow may see; a due time is no secret."""
        rules = (*self.variables, DUE_TIME_VARIABLE)
        return {
            name: value
            for name, value in variables.items()
            if not self.confined or any(_covers(rule, name) for rule in rules)
        }

    def stricter(self, other: Policy) -> Policy:
        """Return the policy that allows only what both allow."""
        if not (self.confined and other.confined):
            return other if other.confined else self
        # only the file system knows whether one path is below another, so both sets stay
        layers = tuple(dict.fromkeys((*self.layers(), *other.layers())))
        (read, write), *within = layers if all(map(any, layers)) else (((), ()),)
        return Policy(
            confined=True,
            network=_common(map(_with_port, self.network), map(_with_port, other.network)),
            nodes=_common(self.nodes, other.nodes),
            variables=_common(self.variables, other.variables),
            time_s=min(self.time_s, other.time_s),
            cpu_s=min(self.cpu_s, other.cpu_s),
            memory_mib=min(self.memory_mib, other.memory_mib),
            output_mib=min(self.output_mib, other.output_mib),
            scratch_mib=min(self.scratch_mib, other.scratch_mib),
            least_level=max(self.least_level, other.least_level, key=LEVELS.index),
            read=read,
            write=write,
            within=tuple(within),
        )


TRUSTED = Policy()


def listed(text: str) -> tuple[str, ...]:
    """Return the items of a text that has commas or line breaks between them."""
    return tuple(filter(None, map(str.strip, text.replace("\n", ",").split(","))))


def how_to_grant(kind: str, what: str) -> str:
    """Return the end of a refusal; ``kind`` is ``read``, ``write``, ``host`` or ``node``."""
    setting = {"host": "network", "node": "nodes"}.get(kind, kind)
    return (
        f"To grant access, the owner runs `vgd sandbox grant NAME --{kind} {shlex.quote(what)}`, "
        f"or the administrator adds it to the setting sandbox_{setting}. If the flow has a sandbox "
        "node, that must allow it too."
    )


def _frozen(value: Any) -> Any:
    return tuple(map(_frozen, value)) if isinstance(value, list | tuple) else value


def _with_port(rule: str) -> str:
    return rule.lower() if ":" in rule.rpartition("]")[2] else f"{rule.lower()}:*"


def _covers(rule: str, name: str) -> bool:
    """Tell whether a rule, in which only ``*`` is special, covers a name or a narrower rule."""
    return fnmatchcase(name, rule.replace("[", "[[]").replace("?", "[?]"))


def _common(first: Iterable[str], second: Iterable[str]) -> tuple[str, ...]:
    """Return the rules of each side that the other side covers."""
    ours, theirs = tuple(first), tuple(second)
    common = {rule for rule in ours if any(_covers(wider, rule) for wider in theirs)}
    common |= {rule for rule in theirs if any(_covers(wider, rule) for wider in ours)}
    return tuple(sorted(common))


def sandbox_field() -> Any:
    """Declare the field in which a node names a *sandbox* node."""
    return config_field(
        SANDBOX_TYPE,
        title="Sandbox",
        description="Runs this node's code in a sandbox, even if the flow is trusted.",
    )


def policy_of(ctx: Context, sandbox: str = "") -> Policy:
    """Return the policy in force for a node.

    Args:
        ctx: The node's context.
        sandbox: Id of the *sandbox* node that it names; empty when it names none.

    Raises:
        SandboxError: There is no such sandbox node.
    """
    try:
        policy = ctx.service(Policy)
    except PlatformError:
        policy = TRUSTED
    if not sandbox:
        return policy
    config: Any = ctx.config_node(sandbox)
    if builtin_type(config) != SANDBOX_TYPE:
        raise SandboxError(
            f"The sandbox node {sandbox!r} was not found. Select one in the form, or clear the "
            "field.",
            "refused",
        )
    own: Policy = config.policy()
    return policy.stricter(own)


@dataclass(frozen=True, slots=True)
class NodeCode:
    """The Python of a node.

    Attributes:
        source: What handles a message.
        on_start: Runs before the first message; may be empty.
        on_stop: Runs when the node stops; may be empty.
    """

    source: str
    on_start: str = ""
    on_stop: str = ""


class ConfinedPlace(Protocol):
    """A confined worker that keeps one thing: a database, a model."""

    async def call(self, function: Callable[..., Any], /, *arguments: Any) -> Any:
        """Return ``function(thing, *arguments)``, called there; calls take turns.

        The function travels by its name; arguments and result as plain data, arrays and tables.

        Raises:
            SandboxError: It overstepped. If the worker was killed, the next call gets a new one.
            CodeError: It raised, or making the thing did.
            MessageError: An argument cannot travel.
        """

    async def close(self) -> None:
        """End the worker and remove its scratch folder."""


@runtime_checkable
class Sandboxes(Protocol):
    """Runs Python in confined workers."""

    def handler(self, ctx: Context, policy: Policy, code: NodeCode) -> Receive:
        """Return the handler of a node whose code runs confined; to be called in ``start``."""

    def open(
        self,
        policy: Policy,
        make: Callable[..., Any],
        /,
        *arguments: Any,
        modules: Sequence[str] = (),
        readable: Sequence[Any] = (),
        writable: Sequence[Any] = (),
    ) -> ConfinedPlace:
        """Return a place whose worker starts with the first call.

        Args:
            policy: Its limits; they hold even when it is not a confining one.
            make: Makes the thing there; it travels by its name.
            arguments: What ``make`` gets.
            modules: Imported once for all workers, before they are forked.
            readable: Paths of files and folders that it may read.
            writable: Paths of those that it may change.
        """
