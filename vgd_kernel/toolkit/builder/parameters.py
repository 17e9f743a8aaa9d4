"""The parameters of node methods: which Python values a field accepts, and how they are stored."""

import datetime
import json
import os
import re
import types
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import field, replace
from typing import Annotated, Any, Literal, NamedTuple, Union, get_args, get_origin

from pydantic import BaseModel
from pydantic.fields import FieldInfo

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.fields import NumberText, PathText
from vgd_kernel.model.function_node import FunctionNode
from vgd_kernel.model.node import Node
from vgd_kernel.toolkit.builder.decompiler import python_value
from vgd_kernel.toolkit.builder.messages import ANY_TYPE, Property, exact_parameter, typed_input
from vgd_kernel.toolkit.builder.names import did_you_mean, nearest, snake_case
from vgd_kernel.toolkit.builder.symbols import (
    NodeArgumentError,
    NodeId,
    Symbol,
    as_list,
    as_number,
    literal,
)
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.units.times import to_number

Fields = Mapping[str, Any]
ClassCode = Callable[[Sequence[type]], str]

_PATH_NAME = re.compile(r"(^|_)(path|file|files|filename|folder|notebook|workbook|cert|ca|p12)$")
_SECONDS_NAME = re.compile(r"_s$|^(timeout|backoff|open_for|look_every|wait|interval)$")
_SECONDS_TEXT = re.compile(r"\(s\)|\bseconds\b", re.IGNORECASE)
_COMMAS_TEXT = re.compile(r"\bcommas?\b", re.IGNORECASE)
_TYPE_NAMES: dict[type, tuple[str, ...]] = {
    str: ("text", "string"), int: ("integer", "number"), float: ("float", "number"),
    bool: ("boolean",), datetime.date: ("date",), datetime.datetime: ("date",),
    datetime.timedelta: ("duration",),
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class Parameter:
    """A parameter of a node method.

    Attributes:
        name: Its name in Python.
        annotation: Its type, as code in the stub; for a variadic one, the type of each item.
        keys: The fields of the flow file that it sets.
        write: Returns the fields for a value. Raises `NodeArgumentError` or `ValueError`.
        read: Returns the value that the fields of an entry hold. It may be wrong or raise: what it
            returns is used only if `write` gives the same fields again.
        kind: ``*`` collects positional arguments in a list, ``**`` unknown keywords in a dict.
        refers_to: ``config:TYPE`` for a config node, ``sender`` for a node that is wired to this
            one, ``senders`` for such nodes among the items of a variadic parameter, ``nodes`` for a
            list of nodes, ``function`` for Python code, ``variable`` for a variable of the
            notebook.
        implies: Values of other fields, unless other arguments set them.
        names_first: A ``*`` parameter is declared as ``name=None, *more_name``, so that type
            checkers accept a list by keyword.
        respell: For a formula, returns its text as `write` would store the same expression.
    """

    name: str
    annotation: str
    keys: tuple[str, ...]
    write: Callable[[Any], Fields]
    read: Callable[[Fields], Any]
    help: str = ""
    kind: Literal["", "*", "**"] = ""
    refers_to: str = ""
    implies: Fields = field(default_factory=dict)
    respell: Callable[[str], str] | None = None
    names_first: bool = False


def items_of(argument: Any) -> list[Any]:
    """Return the values in the argument of a variadic parameter, or else the argument itself."""
    if isinstance(argument, dict):
        return list(argument.values())
    return argument if isinstance(argument, list) else [argument]


def map_items(argument: Any, convert: Callable[[Any], Any]) -> Any:
    """Return an argument in which each of its `items_of` is converted."""
    if isinstance(argument, dict):
        return {key: convert(item) for key, item in argument.items()}
    return list(map(convert, argument)) if isinstance(argument, list) else convert(argument)


def _annotation(name: str, key: str, kind: type, help: str) -> Parameter:
    def write(value: Any) -> Fields:
        if not isinstance(value, kind):
            raise NodeArgumentError(f"{name} takes a {kind.__name__}, not {literal(value):.60}.")
        return {key: value}

    return Parameter(name, kind.__name__, (key,), write, lambda entry: entry[key], help)


ANNOTATIONS = (
    _annotation("description", "info", str, "A note about the node, in Markdown."),
    _annotation("disabled", "d", bool, "Keep the node in the flow, but do not run it."),
)
"""The parameters for what any node can have on the canvas, unless its type uses their names."""


@dataclass(frozen=True, slots=True)
class Sugar:
    """Hand-written adjustments to the generated method of a built-in node type.

    Attributes:
        positional: The parameters that may be passed by position, instead of the derived one.
        names: Parameter names for fields whose own names are abbreviations.
        parameters: Added parameters. They replace derived ones of the same name.
        hidden: Fields that have no derived parameter.
        numbers: Text fields that hold a number.
        seconds: Fields that hold seconds.
        lists: Text fields that hold a comma-separated list.
        columns: Text fields that hold column names, and so accept ``col("a")``.
        interpret: Takes the bound arguments, and returns them as the parameters that they mean.
        carry_classes: Takes the bound arguments of a call, and a function that returns the code of
            some classes. Returns the arguments to replace.
        finish: Completes the fields, given those that the arguments set, and returns them.
        merge_positional: Takes the positional arguments. Returns them by parameter if they are
            several values of one, and otherwise nothing.
        modernize: Takes a node that a form has changed. Returns fields that give the same result
            in today's spelling.
        check_call: Takes the bound arguments of a call in Python, and raises if one is missing.
        default_modes: Takes the fields of a call, and returns the modes that they select unless
            the call names others. Stored flows are not affected.
        required_with_name: Fields that a call with ``name`` must set too, each with the reason.
        reserves_step_names: ``retries`` and the other step parameters keep their names, although
            the method takes any keyword.
        example: A call, for the help.
        tidy_rows: Takes a node, a field with rows, and whether the node is new. Returns rows that
            give the same result with shorter code.
        data_name: Takes a node and the name of its input. Returns words for a variable.
        help: By field, text that replaces the form's label in the help, without a final period.
        variants: Further methods by name, each for one mode of the type.
    """

    positional: tuple[str, ...] | None = None
    names: Mapping[str, str] = field(default_factory=dict)
    parameters: tuple[Parameter, ...] = ()
    hidden: tuple[str, ...] = ()
    numbers: tuple[str, ...] = ()
    seconds: tuple[str, ...] = ()
    lists: tuple[str, ...] = ()
    columns: tuple[str, ...] = ()
    interpret: Callable[[Fields], Fields] = lambda arguments: arguments
    carry_classes: Callable[[Fields, ClassCode], Fields] = lambda *_: {}
    finish: Callable[[dict[str, Any]], dict[str, Any]] | None = None
    merge_positional: Callable[[Sequence[Any]], dict[str, Any]] = lambda arguments: {}
    modernize: Callable[[Fields], Fields] = lambda entry: {}
    check_call: Callable[[Fields], None] = lambda arguments: None
    default_modes: Callable[[Fields], Fields] = lambda fields: {}
    required_with_name: Mapping[str, str] = field(default_factory=dict)
    example: str = ""
    reserves_step_names: bool = False
    tidy_rows: Callable[[Node, str, bool], list[dict[str, Any]]] | None = None
    data_name: Callable[[Any, str], str] | None = None
    help: Mapping[str, str] = field(default_factory=dict)
    variants: Mapping[str, Variant] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Variant:
    """A method for one mode of a node type, such as ``unpivot``. Generated code prefers it.

    Attributes:
        mode: The fields that select the mode. Fields of other modes have no parameter.
        summary: The first line of its help.
        defaults: The fields whose defaults differ from the type's.
    """

    mode: Fields
    summary: str
    sugar: Sugar
    defaults: Fields = field(default_factory=dict)


def plain(value: Any) -> Any:
    """Return a value with paths, nodes, tuples and NumPy numbers as JSON data."""
    match value:
        case NodeId():
            return value.id
        case Symbol():
            raise NodeArgumentError(f"It takes a constant, not the expression {value!r}.")
        case os.PathLike():
            return os.fspath(value)
        case Mapping():
            return {key: plain(item) for key, item in value.items()}
        case list() | tuple():
            return [plain(item) for item in value]
    number = as_number(value)
    return value if number is None else number


def number_text(value: Any) -> Any:
    """Return a number as the string that Node-RED's editor writes; other values as they are."""
    number = as_number(value)
    return plain(value) if number is None else json.dumps(number)


def text_number(text: Any) -> Any:
    """Return the number in a string, or the string if it does not hold exactly one."""
    is_number = isinstance(text, str) and re.fullmatch(r"-?\d+(\.\d+)?", text)
    return json.loads(text) if is_number and number_text(float(text)) == text else text


def seconds(value: Any) -> Any:
    return as_number(value.total_seconds()) if isinstance(value, datetime.timedelta) else value


def hints_of(cls: type[Node], name: str) -> dict[str, Any]:
    """Return the form hints of a field, including its title and description."""
    info = cls.model_fields[name]
    extra: Any = info.json_schema_extra if isinstance(info.json_schema_extra, dict) else {}
    form = {key: value for key, value in cls.spec.form.get(info.alias or name, {}).items() if value}
    texts = {"title": info.title or "", "description": info.description or ""}
    return {**texts, **extra.get("x-vgd", {}), **form}


def derived_parameters(cls: type[Node], sugar: Sugar) -> Iterator[Parameter]:
    """Yield a parameter for each field and each credential of a type."""
    hints = {name: hints_of(cls, name) for name in cls.model_fields}
    keys = {info.alias or name: name for name, info in cls.model_fields.items()}
    is_hidden = {
        key for key, name in keys.items() if _declared_widget(cls.model_fields[name]) == "hidden"
    }
    for key, name in keys.items():
        if key not in is_hidden and key not in sugar.hidden:
            hint = hints[name]
            if hint.get("typeField") not in is_hidden:
                hint.pop("typeField", None)  # the form asks for the type separately
            parameter = _of_field(key, snake_case(name), cls.model_fields[name], hint, sugar)
            title = sugar.help.get(key) or label_help(cls.spec.type, key, str(hint["title"]))
            if hint["description"] and issubclass(cls, FunctionNode) and key != "run_in":
                title = ""  # it only repeats the name
            text = f"{title}{'' if title.endswith('?') else '.'} {hint['description']}"
            text = f"{text.strip()} {_choices_help(parameter, hint)}"
            yield replace(
                parameter, name=sugar.names.get(key, parameter.name), help=text.lstrip(". ").strip()
            )
    if issubclass(cls, NodeWithCredentials):
        for key in cls.credential_fields:
            yield _credential(key)


def _choices_help(parameter: Parameter, hint: Fields) -> str:
    """Return the labels that the form has for choices, where they say more than the values."""
    if parameter.annotation == "bool" or "typeField" in hint:
        return ""
    is_text = parameter.annotation.startswith('Literal["')
    choices = [
        f"{literal(value if is_text else text_number(value))}: {label.removeprefix(f'{value}: ')}"
        for value, label in hint.get("labels", {}).items()
        if snake_case(label) != snake_case(str(value))
    ]
    return f"({'; '.join(choices)})" if choices else ""


def _numbered_choice(value: Any, labels: Mapping[str, str]) -> Any:
    """Refuse a number that the form does not offer. A string may name an environment variable."""
    if as_number(value) is not None and number_text(value) not in labels:
        raise NodeArgumentError(f"{value} is not one of {', '.join(filter(None, labels))}.")
    return value


def _declared_widget(info: FieldInfo) -> str:
    extra: Any = info.json_schema_extra if isinstance(info.json_schema_extra, dict) else {}
    return str(extra.get("x-vgd", {}).get("widget", ""))


def _credential(key: str) -> Parameter:
    return Parameter(
        snake_case(key),
        "str",
        (),
        lambda value: {"credentials": {key: _string(value)}},
        lambda entry: entry["credentials"][key],
        'A secret; it is saved outside the flow file. "${NAME}" reads an environment variable.',
    )


def _string(value: Any) -> str:
    if not isinstance(value, str):
        raise NodeArgumentError(f"It takes a string, not a {type(value).__name__}.")
    return value


def _same(value: Any) -> Any:
    return value


class _Conversion(NamedTuple):
    """A parameter's type, and how its argument is written to one field and read from it."""

    annotation: str
    write: Callable[[Any], Any] = plain
    read: Callable[[Any], Any] = _same
    refers_to: str = ""


def _of_field(key: str, name: str, info: FieldInfo, hint: Fields, sugar: Sugar) -> Parameter:
    """Return the parameter for a field."""
    if "typeField" in hint:
        return typed_parameter(name, key, hint["typeField"], hint["types"])
    annotation, write, read, refers_to = _conversion(key, name, info, hint, sugar)
    return Parameter(
        name,
        annotation,
        (key,),
        lambda value: {key: write(value)},
        lambda entry: read(entry[key]),
        refers_to=refers_to,
    )


def _conversion(key: str, name: str, info: FieldInfo, hint: Fields, sugar: Sugar) -> _Conversion:
    """Return the conversion for a field. The first matching kind of field decides."""
    widget, kind = hint.get("widget"), info.annotation
    choices = get_args(kind) if get_origin(kind) is Literal else ()
    if widget == "config":
        annotation = "NodeRef | str | bool | Mapping[str, Any]"
        return _Conversion(annotation, refers_to=f"config:{hint['type']}")
    if widget == "sender":
        return _Conversion("NodeRef | str | DataFrame", refers_to="sender")
    if widget in ("links", "nodes"):
        return _Conversion("Nodes", _node_ids, refers_to="nodes")
    if set(choices) == {"true", "false"}:
        return _Conversion("bool", lambda value: json.dumps(_boolean(value)), "true".__eq__)
    if choices:
        return _Conversion(annotation_of(kind), lambda value: _choice(value, choices))
    if kind is bool or widget == "checkbox":
        return _Conversion("bool", _boolean)
    if number := _number_conversion(key, name, info, hint, sugar):
        return number
    if kind is str:
        return _text_conversion(key, name, info, hint, sugar)
    if get_origin(kind) is list:
        item = _bare(get_args(kind)[0])
        if isinstance(item, type) and issubclass(item, BaseModel):
            return _Conversion(*rows_of(item))
        return _Conversion(annotation_of(kind), lambda value: plain(as_list(value)))
    return _Conversion(annotation_of(kind))


def _number_conversion(
    key: str, name: str, info: FieldInfo, hint: Fields, sugar: Sugar
) -> _Conversion | None:
    """Return the conversion for a number or a duration; None for any other field."""
    widget, kind = hint.get("widget"), info.annotation
    is_number_text = kind is str and (
        _has(info, NumberText)
        or key in (*sugar.numbers, *sugar.seconds)
        or bool(re.fullmatch(r"\d+", str(info.default)))
    )
    if not is_number_text and annotation_of(kind) not in ("int", "float", "float | None"):
        return None
    text = f"{hint['title']} {hint['description']}"
    is_time = key in sugar.seconds or _SECONDS_NAME.search(name) or _SECONDS_TEXT.search(text)
    store, read = (number_text, text_number) if is_number_text else (plain, _same)
    annotation = "float | str" if is_number_text else annotation_of(kind)
    if widget == "choice" and (labels := hint.get("labels")) and not is_time:
        return _Conversion(annotation, lambda value: store(_numbered_choice(value, labels)), read)
    if not is_time:
        return _Conversion(annotation, store, read)
    if not is_number_text and kind is not int:  # the flow gets a number, which its form needs
        annotation += " | str | timedelta"
        return _Conversion(annotation, lambda value: plain(to_number(value)))
    return _Conversion(f"{annotation} | timedelta", lambda value: store(seconds(value)), read)


def _text_conversion(
    key: str, name: str, info: FieldInfo, hint: Fields, sugar: Sugar
) -> _Conversion:
    """Return the conversion for a string, which may hold code, a path or a list of names."""
    if hint.get("language") == "python":
        return _Conversion("str | Callable[..., Any]", refers_to="function")
    if hint.get("language") == "json":
        return _Conversion("str | Mapping[str, Any] | Sequence[Any]", _json_text)
    if _has(info, PathText):
        return _Conversion("str | Property", _property_path)
    is_list = key in sugar.lists or _COMMAS_TEXT.search(f"{hint['title']} {hint['description']}")
    if key in sugar.columns:
        if is_list:
            several = "str | Column | Sequence[str | Column]"
            return _Conversion(several, lambda value: _comma_list(_column_names(value)))
        return _Conversion("str | Column", _column_names)
    one = "StrPath" if hint.get("widget") == "file" or _PATH_NAME.search(name) else "str"
    if is_list:
        return _Conversion(f"{one} | Sequence[{one}]", _comma_list)
    return _Conversion(one)


def typed_parameter(name: str, key: str, type_key: str, types: Sequence[str]) -> Parameter:
    """Return the parameter of a typed input, which takes constants, ``msg`` and ``expr``."""
    types = tuple(types)
    accepted = {"str": "StrPath", "num": "float", "len": "int", "bool": "bool", "bin": "bytes"}
    annotation = " | ".join([*(accepted[each] for each in types if each in accepted), "Value"])

    def write(value: Any) -> Fields:
        if "str" not in types and isinstance(value, str):  # it cannot be meant as a constant
            return {key: value, type_key: "msg" if "msg" in types else "jsonata"}
        return dict(zip((key, type_key), typed_input(value, types), strict=True))

    if "json" in types:
        annotation = "Any"
    elif "str" not in types:
        annotation = f"str | {annotation}"
    return Parameter(
        name,
        annotation,
        (key, type_key),
        write,
        lambda entry: python_value(entry[key], entry[type_key], types),
    )


def _has(info: FieldInfo, alias: Any) -> bool:
    return get_args(alias)[1] in info.metadata


def _boolean(value: Any) -> bool:
    if not isinstance(value, bool):
        raise NodeArgumentError(f"It takes True or False, not {literal(value)}.")
    return value


def _choice(value: Any, choices: Sequence[Any]) -> Any:
    value = plain(value)
    spellings = {str(choice).lower(): choice for choice in choices}
    if value in choices:
        return value
    if str(value).lower() in spellings:
        return spellings[str(value).lower()]
    close = nearest(str(value).lower(), {key: literal(each) for key, each in spellings.items()})
    options = ", ".join(map(literal, choices))
    raise NodeArgumentError(f"{literal(value)} is not one of {options}. {did_you_mean(close)}")


def _node_ids(value: Any) -> Any:
    return value if value == "group" else plain(as_list(value))


def _json_text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(plain(value), ensure_ascii=False)


def _property_path(value: Any) -> Any:
    return typed_input(value, ("msg",))[0] if isinstance(value, Property) else plain(value)


def _column_names(value: Any) -> Any:
    """Return ``col("a")``, alone or in a list, as ``"a"``."""
    if isinstance(value, list | tuple):
        return [_column_names(each) for each in value]
    return (isinstance(value, Symbol) and getattr(value, "_name", None)) or plain(value)


def _comma_list(value: Any) -> str:
    items = [_string(plain(item)) for item in as_list(value)]
    if len(items) > 1 and (bad := next((item for item in items if "," in item), None)):
        raise NodeArgumentError(f"The items of this list cannot contain a comma, as {bad!r} does.")
    return ",".join(items)


def rows_of(item: type[BaseModel]) -> tuple[str, Callable[[Any], Any], Callable[[Any], Any]]:
    """Return annotation, writer and reader of a list of rows.

    A row is a dict, or the value of its first field. Rows of two fields, or of a name and a typed
    value, may be one dict instead.
    """
    fields = {info.alias or name: info for name, info in item.model_fields.items()}
    keys = list(fields)
    if keys == ["p", "v", "vt"]:
        return "Mapping[str, Any]", _parameter_rows, typed_values

    def row(value: Any) -> dict[str, Any]:
        if isinstance(value, BaseModel):
            return value.model_dump(mode="json", by_alias=True)
        values = plain(value if isinstance(value, Mapping) else {keys[0]: value})
        for key in values.keys() - fields.keys():
            advice = did_you_mean(nearest(str(key), {each: literal(each) for each in keys}))
            raise NodeArgumentError(f"Its items have no key {key!r}, only {keys}. {advice}")
        values = {key: _type_choice(each, fields[key]) for key, each in values.items()}
        dumped = item.model_validate(values).model_dump(mode="json", by_alias=True)
        return {
            key: dumped[key] for key in dumped if key in values or not isinstance(value, Mapping)
        }

    def write(value: Any) -> list[dict[str, Any]]:
        if len(keys) == 2 and isinstance(value, Mapping):
            value = [dict(zip(keys, pair, strict=True)) for pair in value.items()]
        return [row(each) for each in as_list(value)]

    def read(rows: list[dict[str, Any]]) -> Any:
        if any(each.keys() != fields.keys() for each in rows):
            return rows
        short = [
            {key: value for key, value in each.items() if key == keys[0] or value != default(key)}
            for each in rows
        ]
        if all(len(each) == 1 for each in short) and all(map(is_short_row, rows)):
            return [each[keys[0]] for each in short]
        pairs = {each[keys[0]]: each[keys[-1]] for each in rows}
        return pairs if len(keys) == 2 and len(pairs) == len(rows) else rows

    def is_short_row(values: dict[str, Any]) -> bool:
        try:
            return row(values[keys[0]]) == values  # a row may derive fields from its first
        except ValueError:
            return True

    def default(key: str) -> Any:
        return fields[key].default

    annotation = f"str | Sequence[str | {item.__name__}Row]"
    if len(keys) == 2:
        annotation += (
            " | Mapping[str, str | type]" if keys[-1] == "type" else " | Mapping[str, str]"
        )
    return annotation, write, read


def _type_choice(value: Any, info: FieldInfo) -> Any:
    """Convert a Python type, such as ``float``, to the field's matching choice."""
    names = _TYPE_NAMES.get(value, ()) if isinstance(value, type) else ()
    return next((name for name in names if literal(name) in annotation_of(info.annotation)), value)


def _parameter_rows(values: Any) -> list[dict[str, Any]]:
    """Return `typed_rows` in which ``"${NAME}"`` names a variable, as it does in the form."""
    if isinstance(values, Mapping):
        values = {name: exact_parameter(value) for name, value in values.items()}
    rows = typed_rows(values)
    for row in rows:
        if row["vt"] == "json" and re.fullmatch(r'"\$\{\w+\}"', row["v"]):
            row.update(v=json.loads(row["v"]), vt="str")
    return rows


def typed_rows(values: Any) -> list[dict[str, Any]]:
    """Return values by name as rows with typed inputs."""
    if not isinstance(values, Mapping):
        raise NodeArgumentError('It takes a dict, such as {"region": "north"}.')
    keys = ("p", "v", "vt")
    return [
        dict(zip(keys, (name, *typed_input(value, ANY_TYPE)), strict=True))
        for name, value in values.items()
    ]


def typed_values(rows: Sequence[Fields]) -> dict[str, Any]:
    """Return rows with typed inputs as values by name."""
    return {row["p"]: python_value(row["v"], row["vt"]) for row in rows}


def _bare(kind: Any) -> Any:
    return get_args(kind)[0] if get_origin(kind) is Annotated else kind


def annotation_of(kind: Any) -> str:
    """Return the type of a field as code."""
    kind = _bare(kind)
    origin, arguments = get_origin(kind), get_args(kind)
    if origin is Literal:
        return f"Literal[{', '.join(map(literal, arguments))}]"
    if origin in (Union, types.UnionType):
        return " | ".join(dict.fromkeys(map(annotation_of, arguments)))
    if origin is list and arguments:
        return f"Sequence[{annotation_of(arguments[0])}]"
    if origin is dict and arguments:
        return f"Mapping[str, {annotation_of(arguments[1])}]"
    if isinstance(kind, type) and issubclass(kind, BaseModel):  # a row within a row
        return "Mapping[str, Any]"
    return "None" if kind is type(None) else str(getattr(kind, "__name__", "Any"))


# Parameter help for form labels that read as a sentence only together with their input.

_BY_LABEL = {
    "Property msg": "The message property to use",
    "Topic is msg": "The message property that contains the topic",
    "Key is msg": "The message property that contains the key",
    "Key from msg": "The message property that contains the key",
    "Time is msg": "The message property that contains the time",
    "Output to msg": "The message property that receives the result",
    "Append msg": "The message property to append to the command",
    "Copy object key to msg": "The message property that receives the object key",
    "Reset when msg.payload equals": "The payload that resets the node",
    "Store answer in": "The property that receives the answer",
    "Combine each": "The property to combine",
    "To create": "The type of the result",
    "Join with": "The separator",
    "Reduce with": "The expression that reduces the sequence",
    "And every subsequent message": "After the first result, send one for every further message",
    "After a number of messages": "Send the result after this many messages",
    "After a timeout following the first message (seconds)": (
        "Send the result this many seconds after the first message"
    ),
    "After (seconds)": "The delay in seconds",
    "Split strings and buffers using": "The separator for strings and buffers",
    "Keep rows that match": "Whether a row must match all conditions or any",
    "Define with": "How the value is specified",
    "Match by": "How the condition is specified",
    "Compared with": "The value to compare with",
    "Better is": "The direction to optimize",
    "Budget per": "The budget period",
    "Ask for": "What to request",
    "Listens to": "The nodes to monitor",
    "Receives from": "The nodes to receive from",
    "Sends to": "The nodes to send to",
    "Columns from": "The column whose values become column names",
    "Or country column": "The country column, instead of coordinates",
    "Keys from": "The source of the keys",
    "Input from": "The start of the input range",
    "Input to": "The end of the input range",
    "Output from": "The start of the output range",
    "Output to": "The end of the output range",
    "Output as": "The output format",
    "Attach tables as": "The file format of attached tables",
    "Listen for": "The kind of message to receive",
    "Send a": "The kind of message to send",
    "Send and receive": "Send and receive the entire message instead of its payload",
}
_BY_FIELD = {
    ("switch", "checkall"): "Test every condition. If False, stop at the first match",
    ("rbe", "gap"): "The threshold for a change",
    ("exec", "useSpawn"): "Stream the output while the command runs",
    ("trigger", "bytopic"): "Whether each topic has its own timer",
    ("sort", "targetType"): "What to sort",
}


def label_help(type: str, key: str, label: str) -> str:
    """Return the first sentence of a field's help, without its period."""
    label = label.rstrip(".")
    return _BY_FIELD.get((type, key)) or _BY_LABEL.get(label, label)
