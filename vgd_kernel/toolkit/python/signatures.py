"""Reads the signatures of users' functions, and converts annotations to port types.

Annotations may use names that only type checkers import.
"""

import inspect
import types
import typing
from annotationlib import Format
from collections.abc import (
    AsyncGenerator,
    AsyncIterable,
    AsyncIterator,
    Callable,
    Generator,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from typing import Any


def read_signature(function: Callable[..., Any]) -> inspect.Signature:
    """Return the signature, with undefined names in annotations as forward references."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF)


def annotations_of(function: Callable[..., Any]) -> dict[str, Any]:
    """Return ``__annotations__``, with undefined names as forward references."""
    signature = read_signature(function)
    written = {name: each.annotation for name, each in signature.parameters.items()}
    written["return"] = signature.return_annotation
    return {name: each for name, each in written.items() if each is not signature.empty}


_NAMES: dict[Any, tuple[str, ...]] = {
    str: ("string",),
    int: ("number",),
    float: ("number",),
    bool: ("boolean",),
    bytes: ("buffer",),
    bytearray: ("buffer",),
    list: ("array",),
    tuple: ("array",),
    Sequence: ("array",),
    dict: ("object",),
    Mapping: ("object",),
    type(None): ("null",),
}
_STREAMS = (AsyncGenerator, AsyncIterable, AsyncIterator, Generator, Iterator, Iterable)


def annotated_types(hint: Any) -> tuple[str, ...]:
    """Return the port type names of an annotation, or an empty tuple for any type.

    >>> annotated_types(float | None), annotated_types(list[int]), annotated_types(Any)
    (('number', 'null'), ('array',), ())
    """
    origin = typing.get_origin(hint)
    if origin in (typing.Union, types.UnionType):
        return _union(annotated_types(item) for item in typing.get_args(hint))
    if origin is typing.Literal:
        return _union(_NAMES.get(type(value), ()) for value in typing.get_args(hint))
    if origin is typing.Annotated:
        return annotated_types(typing.get_args(hint)[0])
    if getattr(hint, "__name__", "") == "DataFrame":
        return ("table",)
    return _NAMES.get(origin or hint, ())


def sent_types(hint: Any) -> tuple[str, ...]:
    """Return the port types of a return annotation, ignoring None and unwrapping generators.

    >>> sent_types(Iterator[int]), sent_types(str | None)
    (('number',), ('string',))
    """
    if typing.get_origin(hint) in _STREAMS:
        return sent_types(typing.get_args(hint)[0])
    return tuple(name for name in annotated_types(hint) if name != "null")


def _union(groups: Iterable[tuple[str, ...]]) -> tuple[str, ...]:
    """Return the union of the type names, or an empty tuple if any type is unknown."""
    all_of = tuple(groups)
    return tuple(dict.fromkeys(name for names in all_of for name in names)) if all(all_of) else ()
