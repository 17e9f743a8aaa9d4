"""Sandbox policies, and the protocol of the service that runs sandboxed code.

A node's policy is the strictest of the platform's, those of the flow's *sandbox* nodes, and that of
the sandbox that the node selects. So a flow can tighten its policy but never relax it.
"""

import shlex
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import fields, replace
from fnmatch import fnmatchcase
from typing import Any, Literal, Protocol, get_args, runtime_checkable

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.catalog.type_names import BUILTIN_PREFIX, builtin_type
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.model.node import Receive, config_field
from vgd_kernel.model.services import DUE_TIME_VARIABLE
from vgd_kernel.toolkit.python.table_functions import TableCall

SANDBOX_TYPE = "sandbox"

FOLDER = "{folder}"
"""The path rule for the flow's folder; it covers nothing if that is a home directory."""

OUTPUT = "{output}"
"""The path rule for ``output`` in the flow's folder; in a home directory, ``output/NAME``."""

Paths = tuple[tuple[str, ...], tuple[str, ...]]
"""Rules for reading and rules for writing."""

Level = Literal["none", "process", "kernel", "namespaces"]
"""The isolation that a machine supports. Each level includes the previous ones."""

LEVELS: tuple[Level, ...] = get_args(Level)

LEVEL_TEXTS: Mapping[Level, str] = {
    "none": "no sandbox available: sandboxed code cannot start",
    "process": "separate process with resource limits; files and network are not protected",
    "kernel": "limits, Landlock and seccomp",
    "namespaces": "limits, Landlock and seccomp inside bubblewrap",
}

TEMPORARY = ".tmp"
"""The subfolder of its scratch folder that sandboxed code gets as the system's temporary folder."""

Violation = Literal[
    "time", "cpu", "memory", "output", "files", "network", "processes", "system", "crash", "refused"
]


class SandboxError(FlowError):
    """Sandboxed code violated its policy.

    Attributes:
        kind: The limit or rule that it violated.
        code: The error code for catch nodes, such as ``sandbox-time`` or ``sandbox-files``.
    """

    def __init__(self, text: str, kind: Violation) -> None:
        super().__init__(text)
        self.kind = kind
        self.code = f"sandbox-{kind}"


class CodeError(FlowError):
    """An exception in sandboxed code. Only its message and traceback leave the sandbox.

    Attributes:
        stack: Its traceback.
    """

    def __init__(self, text: str, stack: str = "") -> None:
        super().__init__(text)
        self.stack = stack


@dataclass(frozen=True, slots=True)
class Policy:
    """The permissions and limits of a node's code. As a service, it is the policy of the run.

    Attributes:
        confined: If False, code has the privileges of the process and the other fields are ignored.
        network: Allowed destinations: ``host``, ``host:port``, ``*.example.org``.
        nodes: Types that may run despite reaching outside the sandbox: ``http request``, ``mqtt*``.
        variables: The environment variables that the flow sees: ``TZ``, ``PLANT_*``.
        time_s: The wall time limit per message.
        cpu_s: The CPU time limit per message.
        memory_mib: The memory limit per node, in addition to the interpreter's own.
        output_mib: The amount that a node may send, log and store per message.
        scratch_mib: The size of its scratch folder.
        least_level: The minimum isolation level at which the code starts.
        read: Files and folders that the flow may read: `FOLDER`, `OUTPUT`, absolute paths, or paths
            that start at ``~`` or at the flow's folder.
        write: Files and folders that it may read and change.
        within: The path rules of further policies, each of which must also allow an access.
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
        """Return whether code may connect to a host, by the name that the code uses.

        >>> policy = Policy(confined=True, network=("*.example.org:443",))
        >>> policy.allows("API.example.org", 443), policy.allows("api.example.org", 80)
        (True, False)
        """
        if not self.confined:
            return True
        name = f"[{host}]" if ":" in host else host.rstrip(".")
        return any(_covers(_with_port(rule), f"{name.lower()}:{port}") for rule in self.network)

    def allows_type(self, type_name: str) -> bool:
        """Return whether a node type may reach past the sandbox; see `confinement_rules`."""
        rules = (rule.removeprefix(BUILTIN_PREFIX) for rule in self.nodes)
        return not self.confined or any(_covers(rule, type_name) for rule in rules)

    def visible(self, variables: Mapping[str, str]) -> dict[str, str]:
        """Return the environment variables that the flow may see, always including the due time."""
        rules = (*self.variables, DUE_TIME_VARIABLE)
        return {
            name: value
            for name, value in variables.items()
            if not self.confined or any(_covers(rule, name) for rule in rules)
        }

    def at_least(self, level: Level) -> Policy:
        """Return this policy with a minimum level that is not below ``level``."""
        return replace(self, least_level=max(self.least_level, level, key=LEVELS.index))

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
    """Split a string at commas and line breaks."""
    return tuple(filter(None, map(str.strip, text.replace("\n", ",").split(","))))


def how_to_grant(kind: str, what: str) -> str:
    """Return advice on granting access. ``kind`` is ``read``, ``write``, ``host`` or ``node``."""
    setting = {"host": "network", "node": "nodes"}.get(kind, kind)
    return (
        f"To grant access, the owner runs `vgd sandbox grant NAME --{kind} {shlex.quote(what)}` "
        f"(for a job, add --job), or the administrator adds it to the setting sandbox_{setting}. "
        f"If the flow has a sandbox node, add it there, as in `flow.sandbox({setting}=[…])`."
    )


def _frozen(value: Any) -> Any:
    return tuple(map(_frozen, value)) if isinstance(value, list | tuple) else value


def _with_port(rule: str) -> str:
    return rule.lower() if ":" in rule.rpartition("]")[2] else f"{rule.lower()}:*"


def _covers(rule: str, name: str) -> bool:
    """Return whether a rule, in which only ``*`` is special, covers a name or a narrower rule."""
    return fnmatchcase(name, rule.replace("[", "[[]").replace("?", "[?]"))


def _common(first: Iterable[str], second: Iterable[str]) -> tuple[str, ...]:
    """Return the rules of each side that the other side covers."""
    left, right = tuple(first), tuple(second)
    common = {rule for rule in left if any(_covers(wider, rule) for wider in right)}
    common |= {rule for rule in right if any(_covers(wider, rule) for wider in left)}
    return tuple(sorted(common))


def sandbox_field() -> Any:
    """Declare the field in which a node names a *sandbox* node."""
    return config_field(
        SANDBOX_TYPE,
        title="Sandbox",
        description="Runs this node's code in a sandbox, even if the flow is trusted.",
    )


def policy_of(ctx: Context, sandbox: str = "") -> Policy:
    """Return the effective policy of a node.

    Args:
        sandbox: The ID of the *sandbox* node that it selects, if any.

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
    """The Python source code of a node.

    Attributes:
        source: Handles a message.
        on_start: Runs before the first message. May be empty.
        on_stop: Runs when the node stops. May be empty.
    """

    source: str
    on_start: str = ""
    on_stop: str = ""


class ConfinedPlace(Protocol):
    """A sandboxed worker that holds one resource, such as a database or a model."""

    async def call(self, function: Callable[..., Any], /, *arguments: Any) -> Any:
        """Call ``function(resource, *arguments)`` in the worker. Calls run one at a time.

        The function is sent by name. Arguments and results are plain data, arrays and tables.

        Raises:
            SandboxError: The policy was violated. A killed worker is replaced on the next call.
            CodeError: The function, or creating the resource, raised an exception.
            MessageError: An argument cannot be serialized.
        """

    async def close(self) -> None:
        """End the worker and remove its scratch folder."""


@runtime_checkable
class Sandboxes(Protocol):
    def handler(self, ctx: Context, policy: Policy, code: NodeCode) -> Receive:
        """Return the handler of a node whose code runs confined; to be called in ``start``."""

    def table_call(
        self, ctx: Context, policy: Policy, code: NodeCode, arguments: Mapping[str, Any]
    ) -> TableCall:
        """Like `handler`, for code whose ``handle`` takes a table and keyword arguments."""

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
        """Return a sandboxed worker, which starts on the first call.

        Args:
            policy: Its limits. They apply even if the policy is not ``confined``.
            make: Creates the resource in the worker. It is sent by name.
            modules: Imported once for all workers, before they are forked.
            readable: The files and folders that it may read.
            writable: The files and folders that it may change.
        """
