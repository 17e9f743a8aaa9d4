"""Tab completion and Shift+Tab help for flows in a notebook.

It completes node types in ``flow.add("``, their fields and values there and in ``flow["x"].set(``,
node names where a method takes a node, and ``%vgd`` commands. In a chain of node methods, which
IPython cannot follow without running it, it completes methods, parameters and choices.
"""

import ast
import inspect
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import wraps
from itertools import pairwise
from keyword import iskeyword
from pathlib import Path
from typing import Any, get_args

from vgd_kernel.model import FlowDocument, Node, Registry, installed
from vgd_kernel.notebook.base_flow import BaseFlow
from vgd_kernel.notebook.node_methods import described, method_names, signature_text, type_of
from vgd_kernel.notebook.node_ref import Gathered, NodeRef
from vgd_kernel.toolkit.builder.messages import MessageExpression, Property
from vgd_kernel.toolkit.builder.names import FLOW_ATTRIBUTES, NODE_ATTRIBUTES

CALLEE = re.compile(r"([\w.]+(?:\[(?:\"[^\"]*\"|'[^']*')\])?)\s*\.\s*(\w+)\s*$|(\w+)\s*$")
"""An object (a name, with or without ``["key"]``) with its method, or a function."""


_ATTRIBUTE = re.compile(r"\.\s*(\w*)\Z")

ITEM = "[]"
"""The pseudo method name for a subscript: ``flow["``."""


NODE_ARGUMENTS = frozenset(
    {ITEM, "call", "find", "frame", "map", "messages", "run_part", "send", "values"}
)
"""Methods of flows, runs and deployments that take a node."""


@dataclass(frozen=True, slots=True)
class OpenCall:
    """A call or subscript whose closing bracket has not been typed yet.

    Attributes:
        owner: The source of the method's object. Empty for a function.
        method: The name of the method or function.
        arguments: The source of the arguments before the one at the cursor.
        keyword: The name of the argument at the cursor, if it has one.
        text: The string typed so far at the cursor, or None outside a string.
        word: The word typed so far at the cursor, outside a string.
        start: The index of the opening bracket in the source.
    """

    owner: str
    method: str
    arguments: tuple[str, ...]
    keyword: str
    text: str | None
    word: str
    start: int = 0

    @property
    def first(self) -> str:
        """The first argument if it is a string literal, otherwise empty."""
        try:
            value = ast.literal_eval(ast.parse(self.arguments[0].strip(), mode="eval"))
        except IndexError, SyntaxError, ValueError:
            return ""
        return value if isinstance(value, str) else ""


def find_open_call(source: str) -> OpenCall | None:
    """Return the innermost unclosed call at the end of the source, or None."""
    opened, quote = _scan(source)
    if not opened:
        return None
    bracket, commas = opened[-1]
    callee = CALLEE.search(source, max(0, bracket - 500), bracket)
    if callee is None or source[bracket] == "{":
        return None
    item = source[bracket] == "["
    cuts = [bracket, *commas]
    arguments = [source[a + 1 : b] for a, b in pairwise(cuts)]
    last = source[cuts[-1] + 1 : None if quote is None else quote]
    keyword = re.match(r"\s*(\w+)\s*=(?!=)", last)
    return OpenCall(
        owner=(callee[3] if item else callee[1]) or "",
        method=ITEM if item else callee[2] or callee[3],
        arguments=tuple(arguments),
        keyword=keyword[1] if keyword else "",
        text=None if quote is None else source[quote + 1 :],
        word="" if keyword else re.sub("#.*", "", last).strip(),
        start=bracket,
    )


def _scan(source: str) -> tuple[list[tuple[int, list[int]]], int | None]:
    """Return the open brackets with their top-level commas, and the start of an open string."""
    opened: list[tuple[int, list[int]]] = []
    at, end = 0, len(source)
    while at < end:
        sign = source[at]
        if sign in "\"'":
            fence = source[at : at + 3] if source[at : at + 3] == sign * 3 else sign
            text = re.compile(rf"(?:\\.|(?!{fence}).)*{fence}", re.S)
            closed = text.match(source, at + len(fence))
            if closed is None:
                return opened, at + len(fence) - 1
            at = closed.end()
            continue
        if sign == "#":
            at = source.find("\n", at)
            if at < 0:
                return [], None  # in a comment nothing is completed
        elif sign in "([{":
            opened.append((at, []))
        elif sign in ")]}" and opened:
            opened.pop()
        elif sign == "," and opened:
            opened[-1][1].append(at)
        at += 1
    return opened, None


class Completer:
    def __init__(self, names: Mapping[str, Any]) -> None:
        self._names = names

    def complete(self, source: str) -> tuple[str, list[str]]:
        """Return the prefix at the end of the source, and its completions."""
        line = source.rpartition("\n")[2].lstrip()
        if line.startswith("%vgd "):
            words = line.split(" ")
            prefix, candidates = words[-1], self._command(words[1:-1])
        else:
            prefix, candidates = self.attributes(source) or self._in_call(source)
        return prefix, [text for text in candidates if text.startswith(prefix)]

    def attributes(self, source: str) -> tuple[str, list[str]] | None:
        """Return the attributes of a flow or node, if the source ends in one."""
        prefix = _ATTRIBUTE.search(source, max(0, len(source) - 200))
        if prefix is None or prefix[1].startswith("_") or _scan(source)[1] is not None:
            return None
        receiver = receiver_before(source[: prefix.start()], self._names)
        if receiver is None:
            return None
        own = NODE_ATTRIBUTES if receiver.is_node else FLOW_ATTRIBUTES
        nodes = method_names(receiver.registry, object, chained=receiver.is_node)
        return prefix[1], sorted({*nodes, *own})

    def _in_call(self, source: str) -> tuple[str, Iterable[str]]:
        call = find_open_call(source)
        if call is None:
            return "", ()
        prefix = call.word if call.text is None else call.text
        if method := self.node_method(source[: call.start]):
            return prefix, _parameters(method, call)
        return prefix, self._argument(call)

    def node_method(self, source: str) -> Any:
        """Return a function with the help of the node method that a source ends in, or None."""
        name = _ATTRIBUTE.search(source, max(0, len(source) - 200))
        receiver = receiver_before(source[: name.start()], self._names) if name else None
        type = node_type(receiver, name[1]) if name and receiver else None
        if not (name and receiver and type):
            return None
        return described(lambda: None, name[1], type, receiver.registry, NodeRef)

    def inspected(self, source: str, cursor: int) -> Any:
        """Return the node or expression method whose name or arguments have the cursor, or None."""
        end = cursor + len(re.split(r"\W", source[cursor:], maxsplit=1)[0])
        call = find_open_call(source[:cursor])
        if method := self.node_method(source[:end]) or expression_method(source[:end]):
            return method
        is_other_call = source[end : end + 1] == "("
        if is_other_call or not call:
            return None
        return self.node_method(source[: call.start]) or expression_method(source[: call.start])

    def property_at(self, source: str, cursor: int) -> Property | None:
        """Return ``msg``, or another property, if the dotted name before the cursor starts so."""
        name = re.split(r"[^\w.]", source[:cursor])[-1].partition(".")[0]
        return value if isinstance(value := self._names.get(name), Property) else None

    def _argument(self, call: OpenCall) -> Iterable[str]:
        owner: Any = self._names.get(call.owner.partition("[")[0])
        registry = owner.registry if hasattr(owner, "registry") else installed()
        if call.method == "add" and not call.arguments and not call.keyword:
            return sorted(registry.shown) if call.text is not None else ()
        if call.method in ("add", "set"):
            return _fields(self._type(call, owner, registry), call)
        if call.method in NODE_ARGUMENTS and call.text is not None:
            document = getattr(owner, "document", owner)
            return _nodes(document) if isinstance(document, FlowDocument) else ()
        return ()

    def _type(self, call: OpenCall, owner: Any, registry: Registry) -> type[Node] | None:
        """Return the node type whose fields are being completed."""
        if call.method == "add":
            return registry.get(call.first)
        _, bracket, rest = call.owner.partition("[")
        ref = owner
        if bracket and isinstance(owner, FlowDocument):
            name = rest[1:-2]
            known = name in _nodes(owner)
            ref = owner[name] if known else None  # type: ignore[index]  # a Flow
        return registry.get(ref.entry["type"]) if hasattr(ref, "entry") and ref else None

    def _command(self, before: list[str]) -> Iterable[str]:
        """Return the commands, the verbs of one that has some, or the flows that they take."""
        from vgd_kernel.cli.main import subcommands

        if not before:
            return [module.NAME for module in subcommands()]
        verbs = {each.NAME: each.PERMISSION for each in subcommands(before[0])}.get(before[0])
        if isinstance(verbs, dict) and len(before) == 1:
            return list(verbs)
        flows = [name for name, value in self._names.items() if isinstance(value, FlowDocument)]
        files = [file.name for file in sorted(Path().glob("*.flow.json"))]
        return [*(name for name in flows if not name.startswith("_")), *files]


def _parameters(method: Any, call: OpenCall) -> list[str]:
    """Return the parameters of a node method, or the choices of the one at the cursor."""
    parameters = list(inspect.signature(method).parameters.values())
    if call.text is not None:
        positional = [each for each in parameters if each.kind is each.POSITIONAL_OR_KEYWORD]
        named = [each for each in parameters if each.name == call.keyword]
        here = named if call.keyword else positional[len(call.arguments) :]
        return re.findall(r'"([^"]+)"', str(here[0].annotation)) if here else []
    supplied = {argument.partition("=")[0].strip() for argument in call.arguments}
    return [
        f"{each.name}="
        for each in parameters
        if each.default is not each.empty and each.name not in supplied and not call.keyword
    ]


def _fields(cls: type[Node] | None, call: OpenCall) -> Iterable[str]:
    """Return the fields of a node type as arguments, or the values of the one at the cursor."""
    if cls is None:
        return ()
    if call.keyword and call.text is not None:
        field = field_names(cls).get(call.keyword)
        values = get_args(field.annotation) if field is not None else ()
        return [value for value in values if isinstance(value, str)]
    if call.text is not None:
        return ()
    supplied = {argument.partition("=")[0].strip() for argument in call.arguments}
    return [f"{name}=" for name in field_names(cls) if name not in supplied]


def field_names(cls: type[Node]) -> dict[str, Any]:
    """Return a node type's fields by their flow file names, unless those are keywords."""
    return {
        name if field.alias is None or iskeyword(field.alias) else field.alias: field
        for name, field in cls.model_fields.items()
    }


def _nodes(document: FlowDocument) -> list[str]:
    """Return the names of the nodes of a flow, the ids of those without one."""
    return [str(entry.get("name") or entry["id"]) for entry in document if "wires" in entry]


def register(shell: Any) -> None:
    """Register the completer and the node method help with an IPython shell, once."""
    import IPython

    if IPython.version_info < (8, 6):  # its matchers see only one word, as in Colab
        return
    from IPython.core.completer import SimpleCompletion, context_matcher

    if any(getattr(each, "matcher_identifier", "") == "vgd" for each in shell.Completer.matchers):
        return
    completer = Completer(shell.user_ns)

    @context_matcher(identifier="vgd", priority=1000)  # type: ignore[untyped-decorator]
    def match(context: Any) -> Any:
        lines = context.full_text.split("\n")[: context.cursor_line]
        source = "\n".join([*lines, context.text_until_cursor])
        prefix, candidates = completer.complete(source)
        if completer.attributes(source):
            methods = [SimpleCompletion(text, type="function") for text in candidates]
            return {"completions": methods, "matched_fragment": prefix}  # next to Jedi's
        offset = len(prefix) - len(context.token)  # IPython puts the text in place of its token
        before, offset = context.token[: max(0, -offset)], max(0, offset)
        completions = [SimpleCompletion(before + text[offset:], type="vgd") for text in candidates]
        # A word that begins a parameter may also begin a variable.
        is_word = bool(prefix and candidates) and candidates[0].endswith("=")
        return {"completions": completions, "suppress": bool(candidates) and not is_word}

    shell.Completer.custom_matchers.append(match)
    shell.input_transformers_cleanup.append(_with_expression_help)
    if (kernel := getattr(shell, "kernel", None)) is not None:
        kernel.do_inspect = _with_node_methods(kernel.do_inspect, completer)


def _with_expression_help(lines: list[str]) -> list[str]:
    """Answer a cell that ends in ``col("a").round?``, where IPython would look up ``round``."""
    if not lines or lines[0].startswith("%%"):  # the body of a cell magic need not be Python
        return lines
    question = lines[-1].rstrip()
    source = question.strip("?")
    is_expression = source != question and _expression_start(source) == 0
    method = expression_method(source) if is_expression else None
    if method is None:
        return lines
    name = method.__name__
    namespaces = f"[('Interactive', {{{name!r}: {source}}})]"
    return [*lines[:-1], f"get_ipython().find_line_magic('pinfo')({name!r}, {namespaces})\n"]


def _with_node_methods(do_inspect: Any, completer: Completer) -> Any:
    """Extend Shift+Tab, for which IPython only looks up dotted names of existing variables."""

    @wraps(do_inspect)
    def inspect_code(code: str, cursor_pos: int, *args: Any, **kwargs: Any) -> Any:
        method = completer.inspected(code, len(code) if cursor_pos is None else cursor_pos)
        if method is None and (value := completer.property_at(code, cursor_pos)) is not None:
            return _help_reply(f"{inspect.getdoc(value)}\n\n{inspect.getdoc(MessageExpression)}")
        if method is None:
            return do_inspect(code, cursor_pos, *args, **kwargs)
        if inspect.ismethod(method):
            signature = f"{method.__name__}{inspect.signature(method)}"
        else:
            signature = signature_text(method)
        return _help_reply(f"Signature:\n{signature}\nDocstring:\n{inspect.getdoc(method)}")

    return inspect_code


def _help_reply(text: str) -> dict[str, Any]:
    return {"status": "ok", "found": True, "data": {"text/plain": text}, "metadata": {}}


_TOKEN = re.compile(
    r"""#[^\n]*|\"\"\".*?\"\"\"|'''.*?'''|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|\w+|\S""", re.S
)
_GIVE_NODES = ("add", "after", "configure", "gather", "move", "place", "set")


@dataclass(frozen=True, slots=True)
class Receiver:
    """The object of a method call: a flow, or (``is_node``) an output of one of its nodes."""

    registry: Registry
    is_node: bool


def receiver_before(source: str, names: Mapping[str, Any]) -> Receiver | None:
    """Return the flow or node that the source's last expression evaluates to, if any.

    Args:
        source: The cell up to the dot before a method.
        names: The notebook's variables; those that the cell assigns go first.
    """
    start = _expression_start(source)
    try:
        expression = ast.parse(f"({source[start:]}\n)", mode="eval").body
    except SyntaxError:
        return None
    return _receiver(expression, source[:start], names)


def expression_method(source: str) -> Any:
    """Return the method of an expression that a source ends in, such as ``col("a").is_in``."""
    from vgd_kernel.notebook.cells.argument_values import EVALUATION_ERRORS, Values

    try:
        code = ast.parse(f"({source[_expression_start(source) :]}\n)", mode="eval").body
        method = Values({}).of(code) if isinstance(code, ast.Attribute) else None
    except (SyntaxError, *EVALUATION_ERRORS):
        return None
    return method if inspect.ismethod(method) else None


def _expression_start(source: str) -> int:
    """Return where the names, dots and brackets at the end of a source begin."""
    tokens = [token for token in _TOKEN.finditer(source) if token[0][0] != "#"]
    start, depth, following = len(source), 0, "."
    for token in reversed(tokens):
        text = token[0]
        if not depth:
            is_adjacent = following == "." or (following in ("(", "[") and token.end() == start)
            is_part = text in (")", "]") or text.isidentifier()
            if not (is_adjacent and is_part) and not (text == "." and following.isidentifier()):
                break
        depth += (text in (")", "]", "}")) - (text in ("(", "[", "{"))
        start, following = token.start(), text
    return start


def _receiver(code: ast.expr, above: str, names: Mapping[str, Any]) -> Receiver | None:
    match code:
        case ast.Name(id=name):
            return _assigned(name, above, names) or _of_value(names.get(name))
        case ast.Call(func=ast.Name(id="Flow") | ast.Attribute(attr="Flow")):
            return Receiver(installed(), is_node=False)
        case ast.Subscript(value=owner) | ast.BinOp(left=owner, op=ast.RShift()):
            before = _receiver(owner, above, names)
            return before and Receiver(before.registry, is_node=True)
        case ast.Call(func=ast.Attribute(value=owner, attr=method)):
            before = _receiver(owner, above, names)
            if before and (method in _GIVE_NODES or node_type(before, method)):
                return Receiver(before.registry, is_node=True)
    return None


def _of_value(value: Any) -> Receiver | None:
    if isinstance(value, NodeRef | Gathered):
        return Receiver(value.flow.registry, is_node=True)
    return Receiver(value.registry, is_node=False) if isinstance(value, BaseFlow) else None


def _assigned(name: str, above: str, names: Mapping[str, Any]) -> Receiver | None:
    """Return the flow or node that the cell last assigns to a variable."""
    pattern = rf"^[ \t]*(?:\w+, *)*{re.escape(name)}(?:, *\w+)* *=(?!=)"
    for match in reversed(list(re.finditer(pattern, above, re.M))):
        lines = above[match.end() :].split("\n")
        for count in range(1, len(lines) + 1):
            try:
                code = ast.parse("\n".join(lines[:count]).strip(), mode="eval").body
            except SyntaxError:
                continue
            inferred, live = (
                _receiver(code, above[: match.start()], names),
                _of_value(names.get(name)),
            )
            return live if inferred and live and live.is_node == inferred.is_node else inferred
    return None


def node_type(receiver: Receiver, method: str) -> str | None:
    """Return the type that a method of a flow or node adds; None for any other attribute."""
    return type_of(receiver.registry, method, chained=receiver.is_node)
