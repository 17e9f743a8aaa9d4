"""Maps node types to palette and method names, and suggests matches for misspelled names."""

import keyword
import re
from collections.abc import Container, Iterable, Mapping
from difflib import get_close_matches

from vgd_kernel.model.errors import UnknownNodeError
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.builder.attributes import FLOW_ATTRIBUTES as FLOW_ATTRIBUTES
from vgd_kernel.toolkit.builder.attributes import METHOD_TYPES, VARIANT_TYPES
from vgd_kernel.toolkit.builder.attributes import NODE_ATTRIBUTES as NODE_ATTRIBUTES

SUFFIX = "_node"
"""Ends the name of a node method if the object has another attribute of that name."""

AFTER = "after"
"""The method of a flow that makes a node wait. A node type of the same name takes precedence."""


def attribute_name(method: str, taken: Container[str]) -> str:
    """Return the name of a node method on an object that has other attributes."""
    return method + SUFFIX if method in taken else method


def snake_case(name: str) -> str:
    """Return a name as a Python identifier.

    >>> snake_case("insecureHTTPParser"), snake_case("mqtt-broker"), snake_case("as")
    ('insecure_http_parser', 'mqtt_broker', 'as_')
    """
    words = re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", name)
    text = re.sub(r"[\W_]+", "_", words, flags=re.ASCII).strip("_").lower() or "unnamed"
    if text[0].isdigit():
        return f"n_{text}"
    return f"{text}_" if keyword.iskeyword(text) else text


def canvas_name(type: str, cls: type[Node]) -> str:
    """Return the name of a type in the palette; an overridden one has its qualified name."""
    return cls.spec.label or type if type == cls.spec.type else type


def methods(registry: Registry) -> dict[str, str]:
    """Return the type of each method name. A method is named like its node in the palette."""
    types: dict[str, str] = {}
    shown = registry.shown
    for type in sorted(shown, key=lambda type: bool(shown[type].spec.label)):
        name = snake_case(canvas_name(type, shown[type]))
        name = snake_case(type) if name in types else name
        while name in types:
            name += "_"
        types[name] = type
    return types


def _spellings(registry: Registry) -> dict[str, str]:
    """Return the type of every accepted name, in snake case."""
    return {snake_case(type): type for type in registry.shown} | methods(registry)


def type_of_method(registry: Registry, name: str) -> str | None:
    """Return the type that a method adds, also by one of its other names."""
    type = name.replace("_", " ")
    cls = registry.get(type)  # imports one module instead of all
    if cls is not None and not cls.spec.hidden and not cls.spec.label:
        return type
    if (type := METHOD_TYPES.get(name, "")) and registry.get(type):
        foreign = registry.foreign_types
        if type not in foreign and name not in map(snake_case, foreign):
            return type
    if name in VARIANT_TYPES:
        return foreign_type_of_method(registry, name) or type_of_variant(registry, name)
    return _spellings(registry).get(name)


def type_of_variant(registry: Registry, name: str) -> str | None:
    """Return the built-in type of a variant such as ``unpivot``, unless a package replaces it."""
    type = VARIANT_TYPES.get(name)
    if type is None or type in registry.foreign_types or foreign_type_of_method(registry, name):
        return None
    return type if registry.get(type) else None


def variant_methods(registry: Registry) -> dict[str, str]:
    """Return the type of each variant; see `parameters.Variant`."""
    return {name: type for name in VARIANT_TYPES if (type := type_of_variant(registry, name))}


def method_of_type(registry: Registry, type: str) -> str | None:
    """Return the name of the method that adds a type; None if the type is unknown or hidden."""
    cls = registry.get(type)
    if cls is None or cls.spec.hidden:
        return None
    name = snake_case(canvas_name(type, cls))
    if type_of_method(registry, name) == type:  # which usually imports no other type
        return name
    return next((name for name, each in methods(registry).items() if each == type), None)


def foreign_type_of_method(registry: Registry, name: str) -> str | None:
    """Return the type of a user or package that has a method name. No built-in type is imported."""
    for type in registry.foreign_types:
        cls = registry.get(type)
        if cls is None or cls.spec.hidden:
            continue
        if name in map(snake_case, (type, canvas_name(type, cls))):
            return type
    return None


def resolve_type(registry: Registry, name: str) -> str:
    """Return the type for a type name, palette name or method name.

    Raises:
        UnknownNodeError: No type matches. The message suggests similar names.
    """
    if registry.get(name) is not None:
        return name
    spellings = _spellings(registry)
    if ":" not in name and (type := spellings.get(snake_case(name))):
        return type
    if failure := registry.failure(name):
        raise UnknownNodeError(f'Node type "{name}" is installed but failed to load. {failure}')
    advice = suggest_types(registry, name)
    raise UnknownNodeError(
        " ".join(
            (
                f'Unknown node type "{name}".',
                advice or "Check the spelling, or install the package that has it.",
                "`vgd nodes` lists all types.",
                *registry.broken.values(),
            )
        )
    )


def suggest_types(registry: Registry, name: str, *, as_stored: bool = False) -> str:
    """Return a sentence with the types nearest to a name, as the palette or a file names them."""
    shown = registry.shown
    names = {
        each: type if as_stored else canvas_name(type, shown[type])
        for each, type in _spellings(registry).items()
    }
    matches = nearest(snake_case(name), names) or [
        names[each] for each in by_keyword(registry, name, methods(registry))
    ]
    return did_you_mean(f'"{each}"' for each in matches)


def by_keyword(registry: Registry, name: str, types: Mapping[str, str]) -> list[str]:
    """Return up to three methods whose name and search keywords have every word of a name."""
    shown = registry.shown
    return keyword_matches(name, {method: shown[type].spec.tags for method, type in types.items()})


def keyword_matches(name: str, keywords: Mapping[str, Iterable[str]]) -> list[str]:
    """Return up to three keys that, together with their keywords, have every word of a name."""
    words = set(snake_case(name).split("_"))
    matches = [
        method
        for method, tags in keywords.items()
        if words <= set(snake_case(" ".join((method, *tags))).split("_"))
    ]
    return sorted(matches, key=lambda method: -len(words & set(method.split("_"))))[:3]


def nearest(name: str, known: Mapping[str, str]) -> list[str]:
    """Return up to three values of ``known`` whose keys resemble a name, the best first."""
    close = get_close_matches(name, known, n=3, cutoff=0.8)
    words = set(name.split("_"))
    containing = [each for each in known if words <= set(each.split("_"))]
    matches = [*close, *containing] or get_close_matches(name, known, n=3, cutoff=0.7)
    return list(dict.fromkeys(known[each] for each in matches))[:3]


def did_you_mean(names: Iterable[str]) -> str:
    """Return a sentence that suggests names; empty when there are none."""
    *others, last = [*names] or [""]
    return last and f"Did you mean {', '.join(others)}{' or ' if others else ''}{last}?"
