"""Renames all columns of a table by rules. It needs no pandas, so forms can use it too."""

import re
import unicodedata
from collections.abc import Iterable, Mapping, Sequence

__all__ = ["changed_names"]


def snake_case_name(name: str) -> str:
    """Return the words of a name in lowercase with underscores: ``unitPrice`` is ``unit_price``."""
    text = ""
    for before, character, after in zip(f" {name}", name, f"{name[1:]} ", strict=False):
        # "customerID" has a word after a lowercase letter, and "HTTPStatus" after an acronym
        follows_word = before.islower() or (before.isalnum() and after.islower())
        if character.isupper() and follows_word:
            text += "_"
        is_in_word = unicodedata.category(character)[0] in "LMN"  # letters, their marks, numbers
        text += character if is_in_word else "_"
    return re.sub("_+", "_", text).strip("_").lower() or name


def name_by_rules(name: str, rules: Iterable[Sequence[str]]) -> str:
    """Apply rules such as ``("trim",)`` and ``("replace", " ", "_")`` to a name, in order."""
    for rule in rules:
        match rule:
            case ["snake_case"]:
                name = snake_case_name(name)
            case ["lowercase"]:
                name = name.lower()
            case ["uppercase"]:
                name = name.upper()
            case ["titlecase"]:
                name = name.title()
            case ["trim"]:
                name = name.strip()
            case ["replace", old, new]:
                name = name.replace(old, new)
            case ["prefix", prefix]:
                name = prefix + name
            case ["suffix", suffix]:
                name += suffix
    return name


def changed_names(
    columns: Iterable[str],
    rules: Sequence[Sequence[str]],
    exceptions: Mapping[str, str] | None = None,
) -> dict[str, str]:
    """Return the new name of each column that gets one, unless it is empty or not unique."""
    old_names: dict[str, str] = {}
    for column in columns:
        name = (exceptions or {}).get(column) or name_by_rules(column, rules)
        if column and not name:
            raise ValueError(f'Column "{column}" would have no name. Give it a name of its own.')
        if name in old_names:
            raise ValueError(
                f'Columns "{old_names[name]}" and "{column}" would both be named "{name}". Give '
                "one of them a name of its own, or remove it."
            )
        old_names[name] = column
    return {old: new for new, old in old_names.items() if old != new}
