"""The reference of the formula functions: an entry for each, with its spellings and an example."""

import inspect
import re
from collections.abc import Iterator, Sequence
from typing import Any

from docs.docstrings import markdown
from docs.tables import table
from method_examples import HEADING, methods, shown_example

from vgd_kernel.features.tables.formulas.catalog import SUBJECTS, declared_in
from vgd_kernel.features.tables.formulas.declaration import Function

INTRODUCTION = """# Formula functions

Each entry has a function's spelling in Python and in a node's form. `x` stands for an expression, \
such as `col("price")`. To run an example, first import `Flow` and `col` from `vgd_kernel`. \
[Formulas](../notebooks/reference/formulas.md) has the rules of the language."""

_WRITTEN_AS = {
    "if": "col.when(condition, then, otherwise)",
    "when": "col.when(condition).then(value).otherwise(value)",
    "replace_value": "x.replace(old, new)",
    "replace": "x.str.replace_all(old, new, literal=True)",
    "env": "expr.env(name)",
}
"""The functions that have another name in Python."""

_EXAMPLE_OF_ENV = """\
>>> from vgd_kernel import expr
>>> flow = Flow()
>>> _ = flow["tab"].configure(parameters={"year": 2025})
>>> flow.inject({"year": [2024, 2025]}).filter_rows(col("year") == expr.env("year")).output()
   year
1  2025"""
"""`expr.env` is not a method of `col`, so its help has no example with a table."""


def pages() -> Iterator[tuple[str, str]]:
    """Yield the file name and the text."""
    by_title = {_title(name): method for name, method in methods().items()}
    sections, declared = {}, dict[str, list[Function]]()
    for subject, heading in SUBJECTS.items():
        listed = set(declared)
        for function in declared_in(subject):
            declared.setdefault(_title_of(function), []).append(function)
        sections[heading] = declared.keys() - listed
    sections["Further spellings in Python"] = by_title.keys() - declared.keys()
    parts = [INTRODUCTION]
    for heading, titles in sections.items():
        parts.append(f"## {heading}")
        parts += (_entry(x, by_title.get(x), declared.get(x, [])) for x in sorted(titles))
    yield "formulas.md", "\n\n".join(parts) + "\n"


def _entry(title: str, method: Any, functions: Sequence[Function]) -> str:
    rows = [
        (f"`{_WRITTEN_AS.get(x.name) or _call(title, method)}`", f"`{x.usage}`", _escaped(x.help))
        for x in functions
    ]
    parts = [f"### `{title}`", table(("In Python", "In a form", "Result"), rows)]
    if method is None:
        assert title == "expr.env", f"{title} is not a method of `col`."
        return "\n\n".join([*parts, f"```pycon\n{_EXAMPLE_OF_ENV}\n```"])
    help_text = (inspect.getdoc(method) or "").partition(HEADING)[0].strip()
    if not functions:
        parts += [f"`{_call(title, method)}`", markdown(help_text)]
    else:  # the table has the summary
        parts.append(markdown(help_text.partition("\n\n")[2]))
    code, _, difference = shown_example(method).partition("\n\n")
    parts += [f"```pycon\n{code}\n```", " ".join(difference.split())]
    return "\n\n".join(filter(None, parts))


def _title(name: str) -> str:
    if name in ("then", "when", "otherwise"):
        return f"col.when().{name}"
    return name if name.startswith("col.") else f"x.{name}"


def _title_of(function: Function) -> str:
    if function.name in _WRITTEN_AS:
        return _WRITTEN_AS[function.name].partition("(")[0]
    return f"{'col' if function.offered_on == 'col' else 'x'}.{function.name}"


def _call(title: str, method: Any) -> str:
    parameters = inspect.signature(method).parameters.values()
    plain = inspect.Signature([each.replace(annotation=each.empty) for each in parameters])
    return f"{title}{plain}".replace("Ellipsis", "...").replace("'", '"')


def _escaped(text: str) -> str:
    return re.sub(r"([\\*<$])", r"\\\1", text)
