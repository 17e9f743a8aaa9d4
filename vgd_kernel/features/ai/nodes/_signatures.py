"""Infers a tool's parameters from the node or Python function that is wired to it."""

import ast
import inspect
import textwrap
import typing
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from types import SimpleNamespace
from typing import Any

from pydantic import PydanticUserError, TypeAdapter, ValidationError

from vgd_kernel.model import Message, Node
from vgd_kernel.model.catalog.port_types import resolve
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.function_node import ARGUMENTS, MESSAGE, FunctionNode
from vgd_kernel.system.json_schema import parse_schema
from vgd_kernel.toolkit.llm.schemas import Property, object_schema
from vgd_kernel.toolkit.llm.tool_functions import CALL, takes_arguments
from vgd_kernel.toolkit.llm.tools import ArgumentError
from vgd_kernel.toolkit.python.signatures import annotations_of, read_signature
from vgd_kernel.toolkit.security.confinement import Policy

_JSON_TYPES = ("string", "number", "boolean", "array", "object")
_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_TAKE_TEXT = {
    "agent": ("task", "Gives a task to another agent."),
    "chat": ("question", "Asks a language model."),
    "classify": ("text", "Sorts a text into a category."),
    "retrieve": ("question", "Searches the documents for passages that answer a question."),
    "structured output": ("text", "Extracts data from a text."),
}
"""The parameter name and tool description for node types that expect text."""

_TYPING = ("Any", "Dict", "List", "Literal", "Optional", "Union")
_TYPES = frozenset({"bool", "dict", "float", "int", "list", "str", *_TYPING})


@dataclass(frozen=True, slots=True)
class Signature:
    """The name, description and parameters of the node behind a tool.

    Attributes:
        schema: Of the tool's arguments, always an object.
        first: The argument that is the payload, while the others are a function's further
            parameters. Empty: the payload is the object of all arguments.
        adapter: Turns the arguments into the annotated types.
        is_call: A plain function is called with the arguments.
    """

    name: str = ""
    description: str = ""
    schema: Mapping[str, Any] = field(default_factory=lambda: object_schema(()))
    first: str = ""
    adapter: TypeAdapter[Any] | None = None
    is_call: bool = False

    def overridden(self, json_schema: str, *, takes_payload: bool) -> Signature:
        """Apply the user's schema, or add a payload parameter if there is no other."""
        if json_schema.strip():
            return replace(self, schema=parse_schema(json_schema), first="", adapter=None)
        if takes_payload and not self.is_call and not self.schema.get("properties"):
            payload = {"properties": {"payload": {"description": "What the flow works on."}}}
            return replace(self, schema=object_schema(()) | payload, first="payload")
        return self

    def to_message(self, arguments: dict[str, Any]) -> Message:
        """Return the properties of the message for a call.

        Raises:
            ArgumentError: An annotated type refuses what its schema allowed.
        """
        try:
            values = self.adapter.validate_python(arguments) if self.adapter else arguments
        except ValidationError as error:
            raise ArgumentError(f"wrong arguments: {error.errors()[0]['msg']}") from None
        if self.is_call:
            return {"payload": arguments, CALL: dict(values)}
        if not self.first:
            return {"payload": values}
        payload = values.pop(self.first, None)
        return {"payload": payload, **({ARGUMENTS: values} if values else {})}


def signature_of(nodes: Iterable[Node | None], rows: Sequence[Property]) -> Signature:
    """Return the signature of the first node that has one. It may import, so use a thread.

    Args:
        nodes: Those that the tool is wired to.
        rows: Replace the schema. Those named like a function's parameters are passed as these.

    Raises:
        FlowError: The parameters of a function cannot be read.
    """
    signature = next(filter(None, map(_of_node, filter(None, nodes))), Signature())
    if not rows:
        return signature
    schema = object_schema(rows)
    is_function = signature.adapter is not None and signature.first in schema["properties"]
    first = signature.first if is_function else ""
    is_call = signature.is_call and schema["properties"].keys() <= {*signature.schema["properties"]}
    return replace(signature, schema=schema, first=first, adapter=None, is_call=is_call)


def _of_node(node: Node) -> Signature | None:
    if isinstance(node, FunctionNode):
        return _of_function(type(node).function, node.open_fields())
    if node.spec.type == "python":
        return _of_code(node.to_raw()["code"], node.name)
    if builtin_type(node) in _TAKE_TEXT:
        name, description = _TAKE_TEXT[node.spec.type]
        schema = object_schema([Property(name=name)])
        return Signature("", description, schema, first=name)
    accepted = resolve(node.spec.accepts, node.to_raw()).get("payload", ())
    types = [name for name in _JSON_TYPES if name in accepted]
    if not types:
        return None
    schema = {"properties": {"input": {"type": types[0]}}, "required": ["input"]}
    return Signature(schema=object_schema(()) | schema, first="input")


def _of_function(function: Callable[..., Any], open_fields: Sequence[str]) -> Signature:
    described = Signature(function.__name__, inspect.getdoc(function) or "")
    first = next(iter(read_signature(function).parameters))
    if first == MESSAGE:
        return described
    hints = {name: _annotation(function, name) for name in (first, *open_fields)}
    if not open_fields:
        adapter = TypeAdapter(hints[first])
        if "properties" in (schema := adapter.json_schema()):  # a class with fields
            return replace(described, schema=_untitled(schema), adapter=adapter)
    adapter = TypeAdapter(_typed_dict(function.__name__, hints))
    schema = _untitled(adapter.json_schema()) | {"additionalProperties": False}
    return replace(described, schema=schema, first=first, adapter=adapter)


def _annotation(function: Callable[..., Any], parameter: str) -> Any:
    """Return the type of a parameter; ``Any`` where there is none that JSON can stand for."""
    with suppress(KeyError, NameError, PydanticUserError):
        written = SimpleNamespace(__annotations__={parameter: annotations_of(function)[parameter]})
        hint = typing.get_type_hints(written, function.__globals__, include_extras=True)[parameter]
        if typing.is_typeddict(hint):
            types = typing.get_type_hints(hint, include_extras=True)
            hint = _typed_dict(hint.__name__, types, total=hint.__total__)
        TypeAdapter(hint).json_schema()
        return hint
    return Any


def _typed_dict(name: str, types: Mapping[str, Any], *, total: bool = True) -> Any:
    """Return a ``TypedDict`` whose fields are known only at run time."""
    make: Any = typing.TypedDict
    return make(name, dict(types), total=total)


def _untitled(schema: dict[str, Any]) -> dict[str, Any]:
    """Return a schema without pydantic's titles, which only repeat the names and cost tokens."""
    for each in (schema, *schema["properties"].values()):
        each.pop("title", None)
    return schema


def _of_code(code: str, name: str) -> Signature | None:
    """Return the signature of a python node's ``handle``, or of what it passes the payload to.

    A function node of a notebook is deployed in the second form.
    """
    try:
        module = ast.parse(textwrap.dedent(code))
    except SyntaxError:
        return None
    functions = {each.name: each for each in module.body if isinstance(each, _FUNCTIONS)}
    if "handle" not in functions:
        return None
    handle = functions["handle"]
    if ast.unparse(handle.args) != "msg":
        own = _definitions(module).get("handle")
        if own is None:
            raise FlowError(
                f"Cannot read the parameters ({ast.unparse(handle.args)}) of the tool's function. "
                "Use literal values as defaults."
            )
        if takes_arguments(own):
            return _of_plain(own, name)
    for call in ast.walk(handle):
        match call:
            case ast.Call(ast.Name(called), [value], keywords) if called in functions:
                if ast.unparse(value) in ("msg", "msg.get('payload')") and (
                    function := _definitions(module).get(called)
                ):
                    opened = [k.arg for k in keywords if ARGUMENTS in ast.unparse(k.value)]
                    order = read_signature(function).parameters
                    return _of_function(function, [each for each in order if each in opened])
    return Signature(description=ast.get_docstring(handle) or "")


def _of_plain(function: Callable[..., Any], name: str) -> Signature:
    """Return the signature of a function that takes the tool's arguments as keywords."""
    named = (inspect.Parameter.POSITIONAL_OR_KEYWORD, inspect.Parameter.KEYWORD_ONLY)
    hints = {}
    for each in read_signature(function).parameters.values():
        if each.kind in named:
            hint = _annotation(function, each.name)
            hints[each.name] = hint if each.default is each.empty else typing.NotRequired[hint]
    adapter = TypeAdapter(_typed_dict("Arguments", hints))
    schema = _untitled(adapter.json_schema()) | {"additionalProperties": False}
    return Signature(name, inspect.getdoc(function) or "", schema, adapter=adapter, is_call=True)


def _definitions(module: ast.Module) -> dict[str, Any]:
    """Execute imports, definitions and constants again; other statements must run once."""
    names: dict[str, Any] = {"__name__": "builtins"}
    for statement in module.body:
        if isinstance(statement, (ast.Import, ast.ImportFrom, ast.ClassDef, *_FUNCTIONS)):
            with suppress(NameError):  # it needs one of the other statements
                definition = ast.Module([statement], [])
                exec(compile(definition, "<tool>", "exec", dont_inherit=True), names)  # noqa: S102
        elif isinstance(statement, ast.Assign):
            with suppress(ValueError, TypeError):  # it is no literal
                names[ast.unparse(statement.targets[0])] = ast.literal_eval(statement.value)
    return names


def declared(node: Node | None, policy: Policy) -> Node | None:
    """Return a node that is safe to inspect in this process, with sandboxed code stripped.

    Of confined code only the functions stay, without decorators; of their annotations only plain
    types, and of their defaults only literals.
    """
    if node is None or node.spec.type != "python":
        return node
    raw = node.to_raw()
    if not (policy.confined or raw["sandbox"]):
        return node
    try:
        body = ast.parse(textwrap.dedent(raw["code"])).body
    except SyntaxError:
        return None
    lines = [f"from typing import {', '.join(_TYPING)}"]
    for function in body:
        if isinstance(function, (ast.FunctionDef, ast.AsyncFunctionDef)):
            _strip(function)
            lines.append(ast.unparse(function))
    return node.model_copy(update={"code": "\n".join(lines)})


def _strip(function: ast.FunctionDef | ast.AsyncFunctionDef) -> None:
    function.decorator_list, function.returns = [], None
    vars(function)["type_params"] = []
    arguments = function.args
    arguments.defaults = [_literal(default) for default in arguments.defaults]
    arguments.kw_defaults = [default and _literal(default) for default in arguments.kw_defaults]
    for parameter in ast.iter_child_nodes(arguments):
        if isinstance(parameter, ast.arg) and not _is_type(parameter.annotation):
            parameter.annotation = None


def _literal(default: ast.expr) -> ast.expr:
    if any(isinstance(part, (ast.Call, ast.Name)) for part in ast.walk(default)):
        return ast.Constant(None)
    try:
        ast.literal_eval(default)
    except ValueError, TypeError:
        return ast.Constant(None)
    return default


def _is_type(annotation: ast.expr | None) -> bool:
    """Return whether an annotation is safe to evaluate: plain types, strings only in Literal."""
    match annotation:
        case ast.Name(name):
            return name in _TYPES
        case ast.Constant(None):
            return True
        case ast.Subscript(ast.Name("Literal"), values):
            items = values.elts if isinstance(values, ast.Tuple) else [values]
            return all(isinstance(item, ast.Constant) for item in items)
        case ast.Subscript(left, right) | ast.BinOp(left, ast.BitOr(), right):
            return _is_type(left) and _is_type(right)
        case ast.Tuple(items):
            return all(map(_is_type, items))
    return False
