"""Takes half-typed formulas out of a form's draft, so that the rest can still be previewed.

A flow rejects such a node, and its form would then have no columns or functions to complete.
"""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.tables.form_rows import is_shown
from vgd_kernel.features.tables.formulas.parser import parse
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.model.fields import has_environment


def without_unfinished_formulas(
    entry: Mapping[str, Any], form: Mapping[str, Mapping[str, Any]]
) -> tuple[dict[str, Any], list[dict[str, Any]]]:
    """Return the entry with those formulas empty, and a problem for each one that is shown."""
    problems: list[dict[str, Any]] = []

    def finished(row: Mapping[str, Any], hint_prefix: str, path: str) -> dict[str, Any]:
        result = dict(row)
        for key, value in row.items():
            hints = form.get(hint_prefix + key, {})
            if isinstance(value, list) and all(isinstance(each, dict) for each in value):
                result[key] = [
                    finished(each, f"{hint_prefix}{key}.", f"{path}{key}.{at}.")
                    for at, each in enumerate(value)
                ]
            elif hints.get("widget") == "expression" and (error := _syntax_error(value)):
                result[key] = ""
                if is_shown(hints, row):
                    problems.append({"text": str(error), "field": path + key, "span": error.span})
        return result

    return finished(entry, "", ""), problems


def _syntax_error(text: Any) -> FieldError | None:
    if not isinstance(text, str) or not text.strip() or has_environment(text):
        return None
    try:
        parse(text)
    except FieldError as error:
        return error
    return None
