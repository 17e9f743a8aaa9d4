"""The methods that add nodes, such as ``flow.read_table`` and ``node.filter_rows``.

This module builds their signatures and help, and adds or reconfigures a node from their arguments.

They are made on demand from the node types of a flow, so installed packages and ``@vgd.node`` have
them too. Type checkers see those of the built-in types in ``vgd_kernel/node_stubs.pyi``.
"""

from __future__ import annotations

import inspect
import os
import textwrap
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from vgd_kernel.model import Registry
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.model.registry import has_type
from vgd_kernel.model.revisions.difference import same
from vgd_kernel.notebook.cells.recorder import Call
from vgd_kernel.notebook.dependencies import class_code, is_langchain_tool
from vgd_kernel.toolkit.builder.defaults import start_behind
from vgd_kernel.toolkit.builder.messages import exact_parameter, typed_input
from vgd_kernel.toolkit.builder.names import (
    AFTER,
    FLOW_ATTRIBUTES,
    NODE_ATTRIBUTES,
    SUFFIX,
    attribute_name,
    by_keyword,
    did_you_mean,
    foreign_type_of_method,
    methods,
    nearest,
    type_of_method,
    variant_methods,
)
from vgd_kernel.toolkit.builder.parameters import items_of, map_items
from vgd_kernel.toolkit.builder.rules import switch_wires
from vgd_kernel.toolkit.builder.signatures import OPTIONS, Signature, signature_of
from vgd_kernel.toolkit.builder.symbols import (
    NodeArgumentError,
    NodeId,
    Symbol,
    as_list,
    as_number,
    call_code,
    literal,
)

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.notebook.node_ref import NodeRef

_YIELDING_METHODS = ("output", "dropped_rows", "unmatched_rows", "source_rows")
"""The methods of a node that a package's node type of the same name replaces."""


def signature_in(registry: Registry, type: str, method: str = "") -> Signature:
    """Return the signature of a type that a registry has; see `signature_of`."""
    cls = registry.get(type)
    assert cls is not None, "the type was looked up"
    return signature_of(cls, method)


def method_names(registry: Registry, owner: type, *, chained: bool) -> dict[str, str]:
    """Return the type of each node method of a class; ``chained``: only types with an input."""
    taken = {*(NODE_ATTRIBUTES if chained else FLOW_ATTRIBUTES), *dir(owner)}
    shown = registry.shown
    return {
        attribute_name(name, taken): type
        for name, type in (variant_methods(registry) | methods(registry)).items()
        if not chained or shown[type].spec.inputs
    }


def type_of(registry: Registry, name: str, *, chained: bool) -> str | None:
    """Return the type that a method of a flow, or (``chained``) of a node, adds; else None."""
    if name in (_YIELDING_METHODS if chained else (AFTER,)):  # see `unless_node_type`
        return foreign_type_of_method(registry, name)
    if name.startswith("_") or name in (NODE_ATTRIBUTES if chained else FLOW_ATTRIBUTES):
        return None
    type = type_of_method(registry, name)
    if type is None and name.endswith(SUFFIX):
        type = type_of_method(registry, name.removesuffix(SUFFIX))
    if type is not None and chained and not signature_in(registry, type).cls.spec.inputs:
        return None
    return type


def no_such_method(registry: Registry, owner: Any, name: str, *, chained: bool) -> AttributeError:
    """Return the error for an unknown attribute, with the nearest matches."""
    cls = owner if isinstance(owner, type) else type(owner)
    text = f"'{cls.__name__}' object has no attribute '{name}'"
    if name.startswith("_"):
        return AttributeError(text)
    if chained and type_of(registry, own := attribute_name(name, FLOW_ATTRIBUTES), chained=False):
        return AttributeError(
            f"{name} has no input, so it cannot follow another node. Call flow.{own}() instead."
        )
    types = method_names(registry, cls, chained=chained)
    known = {each: each for each in (*types, *dir(cls)) if each[0] != "_"}
    matches = dict.fromkeys([*nearest(name, known), *by_keyword(registry, name, types)])
    advice = did_you_mean([*matches][:3])
    if chained and name in FLOW_ATTRIBUTES:
        advice = f"It belongs to the flow: use flow.{name}. {did_you_mean(nearest(name, known))}"
    error = AttributeError(" ".join((f"{text}. {advice}".strip(), *registry.broken.values())))
    error.name = ""  # or Python appends a suggestion of its own
    return error


class _Code(str):
    """Code in a signature, shown without quotes."""

    __slots__ = ()

    def __repr__(self) -> str:
        return str(self)


def declared_parameters(signature: Signature) -> list[inspect.Parameter]:
    """Return the parameters as Python declares them; annotations and defaults are code."""
    kinds = inspect.Parameter
    declared = []
    for name, each in signature.parameters.items():
        if each.names_first:
            first = inspect.Parameter(name, kinds.POSITIONAL_OR_KEYWORD, default=None)
            declared.append(first.replace(annotation=_Code(f"{each.annotation} | None")))
            name = f"more_{name}"
        if each.kind:
            kind = kinds.VAR_POSITIONAL if each.kind == "*" else kinds.VAR_KEYWORD
            declared.append(inspect.Parameter(name, kind, annotation=_Code(each.annotation)))
            continue
        default, annotation = signature.default(each), each.annotation
        if default is None and annotation != "Any" and not annotation.endswith("| None"):
            annotation += " | None"
        declared.append(
            inspect.Parameter(
                name,
                kinds.POSITIONAL_OR_KEYWORD if name in signature.positional else kinds.KEYWORD_ONLY,
                default=_Code(literal(default)),
                annotation=_Code(annotation),
            )
        )
    declared += [
        inspect.Parameter(name, kinds.KEYWORD_ONLY, default=None, annotation=_Code(f"{of} | None"))
        for name, (of, _) in OPTIONS.items()
        if not (signature.cls.spec.config and name in ("at", "tab"))
    ]
    return sorted(declared, key=lambda each: each.kind)


def docstring(signature: Signature, registry: Registry) -> str:
    """Return the help of a node type, with an example and its parameters."""
    summary, _, details = inspect.cleandoc(signature.doc).partition("\n\n")
    texts = {}
    for name, each in signature.parameters.items():
        texts[f"{each.kind}{name}"] = each.help
        if config := registry.get(each.refers_to.partition("config:")[2] or "tab"):
            of_config = signature_of(config)
            first = f"its {of_config.positional[0]}" if of_config.positional else "True"
            texts[name] = (
                f"{each.help.partition('. ')[0].rstrip('.')}. A node from "
                f"flow.{of_config.method}(), or {first} or a dict of its arguments."
            )
    texts |= {name: text for name, (_, text) in OPTIONS.items()}
    lines = [_parameter_help(name, text) for name, text in texts.items()]
    example = signature.example and f"Example:\n    {signature.example}"
    return "\n\n".join(filter(None, (summary, example, "\n".join(["Args:", *lines]), details)))


@lru_cache(1024)  # every call of a node method builds its docstring
def _parameter_help(name: str, text: str) -> str:
    return textwrap.fill(f"{name}: {text}", 96, initial_indent="    ", subsequent_indent=" " * 8)


def described(
    function: Callable[..., Any], name: str, type: str, registry: Registry, returns: Any
) -> Any:
    """Give a function the name, signature and docstring of a node method, and return it."""
    signature = signature_in(registry, type, name)
    function.__name__ = function.__qualname__ = name
    function.__doc__ = docstring(signature, registry)
    function.__annotations__ = {"return": returns}
    vars(function)["__signature__"] = _python_signature(signature, returns)
    return function


@lru_cache(256)  # every call of a node method asks for it
def _python_signature(signature: Signature, returns: Any) -> inspect.Signature:
    return inspect.Signature(declared_parameters(signature), return_annotation=returns)


def signature_text(method: Any) -> str:
    """Return the signature of a node method, with a parameter on each line."""
    signature = inspect.signature(method)
    pieces = [str(each) for each in signature.parameters.values()]
    kinds = [each.kind for each in signature.parameters.values()]
    if inspect.Parameter.VAR_POSITIONAL not in kinds:
        pieces.insert(kinds.index(inspect.Parameter.KEYWORD_ONLY), "*")
    return f"{call_code(method.__name__, pieces)} -> NodeRef"


def node_method(receiver: Any, name: str, type: str, returns: Any) -> Any:
    """Return the method that adds a node of a type to a flow, or after one or more of its nodes."""
    is_flow = isinstance(receiver, FlowDocument)
    flow: Flow = receiver if is_flow else receiver.flow
    sources = () if is_flow else receiver._outputs()

    def method(*args: Any, **kwargs: Any) -> Any:
        def add() -> NodeRef:
            signature = signature_in(flow.registry, type, name)
            arguments = signature.bind(args, kwargs)
            if not is_flow and receiver._waits:
                arguments = with_waiting(signature, arguments)
            signature.check_call(arguments)
            return add_node(flow, type, arguments, sources, name)

        if flow._program is None:
            return add()
        call = Call(name, type, receiver=receiver, args=args, kwargs=kwargs)
        return flow._program.record(call, add)

    return described(_routine(name, method), name, type, flow.registry, returns)


def with_waiting(signature: Signature, arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Return the bound arguments of a node method that is called on ``flow.after(…)``."""
    name = signature.step_names["wait"]
    if arguments.get(name) is False:
        raise NodeArgumentError(
            f"flow.after() makes the node wait, which contradicts {name}=False. Remove that "
            "argument, or use flow.gather()."
        )
    return {name: True, **arguments}


def _routine(name: str, function: Callable[..., Any]) -> Any:
    """Return an object that acts as a function, because Jedi ignores one that no class defines.

    Jedi shows the name of its class, and ``__get__`` makes `help` treat it as a function.
    """
    members = {"__call__": staticmethod(function), "__get__": lambda self, *_: self}
    return type(name, (), members)()


def add_node(
    flow: Flow,
    type: str,
    arguments: Mapping[str, Any],
    sources: Sequence[NodeRef] = (),
    method: str = "",
) -> NodeRef:
    """Add a node with the bound arguments of a method, and the config nodes that they describe.

    Raises:
        FlowError: An argument is wrong; the flow is unchanged.
    """
    with _discarding_on_error(flow):
        return _add(flow, type, dict(arguments), list(sources), method)


def configure_node(node: NodeRef, args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
    """Change a node as if its method had been called with these arguments instead.

    Raises:
        FlowError: An argument is wrong; the flow is unchanged.
    """
    if node.entry["type"] == "tab":
        _configure_tab(node, args, kwargs)
        return
    flow, entry, signature = node.flow, dict(node.entry), signature_of(type(node.config))
    arguments = signature.bind(args, kwargs)
    if placing := sorted(arguments.keys() & {"id", "at", "tab", "omit"}):
        raise NodeArgumentError(f"configure() cannot change {placing[0]}, only a node's settings.")
    signature.check_call((signature.arguments(entry) or {}) | arguments)
    with _discarding_on_error(flow):
        senders: list[NodeRef] = []
        _resolve(flow, signature, arguments, senders)
        fields = signature.changed(entry, arguments, reset=kwargs)
        node.set(**fields)
        if fields.get("vgd") == {}:
            flow.update(node.id, {}, remove=["vgd"])
        outputs = signature.cls.spec.count_outputs(node.entry)
        if "wires" in entry and "rules" in fields and has_type(entry, "switch"):
            flow.update(node.id, {"wires": switch_wires(entry, fields["rules"])})
        elif "wires" in entry and outputs != len(wires := node.entry["wires"]):
            flow.update(node.id, {"wires": [*wires, *([] for _ in range(outputs))][:outputs]})
        for sender in senders:
            flow.connect(sender, node)


def _configure_tab(tab: NodeRef, args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
    """Declare flow parameters, which are stored as the environment variables of a tab."""
    if args or kwargs.keys() != {"parameters"} or not isinstance(kwargs["parameters"], Mapping):
        raise NodeArgumentError(
            'For a tab, configure() takes only parameters, such as parameters={"LIMIT": 80}. Use '
            "set() for its label and other fields."
        )
    rows = {row.get("name"): row for row in tab.entry.get("env") or ()}
    for name, default in kwargs["parameters"].items():
        value, type = typed_input(exact_parameter(default), ("str", "num", "bool", "json", "env"))
        if rows.get(name, {}).get("type") == "cred":
            raise NodeArgumentError(f"{name} is a secret. Change it in the tab's properties.")
        rows[name] = {"name": name, "value": value, "type": type}
    tab.flow.update(tab.id, {"env": list(rows.values())})


@contextmanager
def _discarding_on_error(flow: Flow) -> Iterator[None]:
    """Remove the nodes that a block has added if it raises."""
    before = flow.by_id()
    try:
        yield
    except Exception:
        for id in flow.by_id().keys() - before.keys():
            flow.remove(id)
        raise


def _add(
    flow: Flow, type: str, arguments: dict[str, Any], sources: list[NodeRef], method: str = ""
) -> NodeRef:
    signature = signature_in(flow.registry, type, method)
    spec = signature.cls.spec
    _resolve(flow, signature, arguments, sources)
    fields = signature.stored(arguments)
    id = arguments.get("id") or flow._free_id(str(fields.get("name") or spec.type))
    entry: Entry = {"id": id, "type": type, **{k: v for k, v in fields.items() if k != "id"}}
    entry |= signature.cls.stamp()
    if spec.config and arguments.keys() & {"at", "tab"}:
        raise NodeArgumentError(f"{signature.method}() makes a config node, which is not drawn.")
    if not spec.config:
        omitted = as_list(arguments.get("omit", ()))
        place = _place(flow, entry, arguments, sources, needs_tab="z" not in (*omitted, *entry))
        place["wires"] = [[] for _ in range(spec.count_outputs(entry))]
        entry |= {key: value for key, value in place.items() if key not in (*omitted, *entry)}
    flow.insert(entry)
    node = flow[id]
    for source in sources:
        flow.connect(source, node)
    if not sources and "at" not in arguments and not fields.keys() & {"x", "y"} and "x" in entry:
        flow._placed.add(id)
    return node


def _resolve(
    flow: Flow, signature: Signature, arguments: dict[str, Any], sources: list[NodeRef]
) -> None:
    """Replace config and function arguments in place, and add sender arguments to ``sources``."""
    first_senders = {each.id for each in sources}
    named_senders: set[str] = set()

    def sender(value: Any) -> Any:
        """Add the node for a table argument to ``sources``, and return it. Other values stay."""
        if hasattr(type(value), "columns"):  # a DataFrame
            place = {"tab": sources[0].entry.get("z") if sources else arguments.get("tab")}
            value = _add(flow, "notebook variable", {"variable": value, **place}, [])
        elif not isinstance(value, NodeId):
            return value
        elif first_senders == {value.id} or value.id in named_senders:
            # Tables are told apart by their senders, so a self-join needs a second one.
            every_row = {"expression": "true", "name": "same table"}
            value = _add(flow, "filter rows", every_row, [value])  # type: ignore[list-item]
        named_senders.add(value.id)
        sources.append(value)
        return value

    arguments |= signature.carry_classes(arguments, class_code)
    for name, value in list(arguments.items()):
        for node in value if isinstance(value, tuple) else items_of(value):
            if isinstance(node, NodeId) and getattr(node, "flow", flow) is not flow:
                raise NodeArgumentError(f"The {name} of {signature.method}() is in another flow.")
        refers_to = signature.parameters[name].refers_to if name in signature.parameters else ""
        if refers_to.startswith("config:"):
            arguments[name] = _config_id(flow, refers_to.removeprefix("config:"), value)
        elif refers_to == "sender":
            arguments[name] = sender(value)
        elif refers_to == "senders":
            arguments[name] = map_items(value, sender)
        elif (
            refers_to == "nodes"
            and isinstance(value, list | tuple)
            and any(callable(v) or is_langchain_tool(v) or type(v) is type(flow) for v in value)
        ):
            key = signature.parameters[name].keys[0]  # functions among an agent's tools
            tab = _place(flow, {"type": ""}, {**arguments, "at": (0, 0)}, sources, needs_tab=True)
            arguments[name] = flow._plain_fields(signature.cls, {key: list(value)}, tab)[key]
        elif refers_to == "variable" and not isinstance(value, str):
            arguments[name] = flow._variables.bind(value)
        elif refers_to == "function" and not isinstance(value, str):
            equivalent = _function_arguments(flow, signature, name, value)
            del arguments[name]
            for key, each in equivalent.items():
                arguments.setdefault(key, each)


def _function_arguments(flow: Flow, signature: Signature, name: str, value: Any) -> dict[str, Any]:
    """Return the arguments that stand for a function which was passed instead of source code."""
    is_code = not isinstance(value, Symbol | int | float | list | dict | os.PathLike)
    raw = flow._raw(value, {}) if is_code else {}
    if raw.get("type") == "python" and "python code" in signature.cls.spec.roles:
        raw = {key: raw.get(key, default) for key, default in signature.defaults.items()}
    elif raw.get("type") != flow._type_name(signature.cls):
        raise NodeArgumentError(
            f"The {name} of {signature.method}() cannot be {literal(value):.60}. Pass "
            "source code, or pass a function to python()."
        )
    return signature.arguments(raw) or {}


def _config_id(flow: Flow, type: str, value: Any) -> str:
    """Return the config node that a value names or describes; equal descriptions share one."""
    if value is False or (isinstance(value, str) and not value):
        return ""
    existing = [entry for entry in flow if entry["type"] == type]
    if isinstance(value, NodeId):
        if (actual := flow.entry(value.id)["type"]) != type:
            raise NodeArgumentError(f'Node "{value.id}" is of type "{actual}"; use a "{type}".')
        return value.id
    if isinstance(value, str):
        for key in ("id", "name"):
            for entry in existing:
                if entry.get(key) == value:
                    return str(entry["id"])
    if flow.registry.get(type) is None:
        raise NodeArgumentError(f'The config node type "{type}" is not installed.')
    signature = signature_in(flow.registry, type)
    if isinstance(value, Mapping):
        arguments = signature.bind((), value)
    else:
        arguments = signature.bind(() if value is True else (value,), {})
    _resolve(flow, signature, arguments, [])
    fields = signature.stored(arguments)
    if "id" not in arguments:
        for entry in existing:
            settings = {
                key: item for key, item in entry.items() if key not in ("id", "type", VERSION)
            }
            if same(fields, settings):
                return str(entry["id"])
    return _add(flow, type, arguments, []).id


def _place(
    flow: Flow,
    entry: Entry,
    arguments: Mapping[str, Any],
    sources: Sequence[NodeRef],
    *,
    needs_tab: bool,
) -> Entry:
    entries = [source.entry for source in sources]
    at = [as_number(each) for each in as_list(arguments.get("at", ()))]
    if "at" not in arguments:
        at = list(flow._free_spot(*start_behind(entries), entry["type"]))
    elif len(at) != 2 or None in at:
        raise NodeArgumentError(f"at takes a position (x, y), not {literal(arguments['at'])}.")
    tabs = [each.get("z") for each in entries]
    if (tab := arguments.get("tab")) is not None:
        labeled = [each["id"] for each in flow if each.get("label") == tab and tab not in flow]
        tabs.insert(0, tab.id if isinstance(tab, NodeId) else next(iter(labeled), tab))
        if tabs[0] not in flow or flow.entry(str(tabs[0]))["type"] not in ("tab", "subflow"):
            raise NodeArgumentError(
                f'There is no tab {tab!r}. Add one with flow.place("tab", id=..., label=...).'
            )
    if any(each != tabs[0] for each in tabs):
        raise NodeArgumentError("A wire cannot leave its tab. Use link_out() and link_in().")
    return {"z": next(iter(tabs), None) or (needs_tab and flow._tab()), "x": at[0], "y": at[1]}
