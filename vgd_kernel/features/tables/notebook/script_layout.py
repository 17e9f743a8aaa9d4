"""Lays out an exported script: its imports, its pipeline, and then the helpers that it calls.

Helpers must be defined before they run, so the pipeline is a function that the last line calls.
It declares its variables ``global``, because programs import or execute a script to read them.
"""

import ast
import dis
import textwrap
from collections.abc import Sequence, Set
from dataclasses import dataclass
from itertools import groupby

from vgd_kernel.features.tables.notebook.script_format import (
    helper_definitions,
    is_import,
    names_in,
    wrapped,
)
from vgd_kernel.features.tables.steps.table import literal

_PIPELINE = "_pipeline"
"""No table has this name, and ``from script import *`` replaces no function of its caller."""

_INDENT = "    "
_HEADING = "# The helpers below check the data, and treat it as the flow's nodes do."


@dataclass(frozen=True, slots=True)
class PandasScript:
    """The parts of an exported script.

    Attributes:
        name: The flow's name.
        lines: The statements of the pipeline.
        statements: The imports, and the definitions of the helpers that the pipeline may need.
        signature: Such as ``totals(df)``, if the pipeline is a function for the user to call.
        notes: Comments on what the script lacks.
    """

    name: str
    lines: Sequence[str]
    statements: Set[str]
    signature: str = ""
    notes: Sequence[str] = ()

    def single_file(self) -> str:
        """Return the script with its helpers."""
        helpers = helper_definitions(self.statements, self._body(), is_specialized=True)
        return self._text(self._imports(), _joined(list(helpers.values())))

    def with_module(self, module: str) -> tuple[str, str]:
        """Return a script that imports its helpers from a module, and the text of that module."""
        helpers = helper_definitions(self.statements, self._body(), is_specialized=False)
        used = names_in(self._body())
        of_helpers = names_in("\n".join(self.statements)) - used
        imports = [line for line in self._imports() if not _imported_names(line) <= of_helpers]
        if called := sorted(used & helpers.keys()):
            imports += ["", _import_from(module, called)]
        head = _docstring(f"The helpers of the flow {self.name}.")
        head += "\n\n" + "\n".join(self._imports())
        return self._text(imports, ""), _sections(head, _joined(list(helpers.values())))

    def _body(self, indent: str = "") -> str:
        return "\n".join(wrapped(line, indent) for line in self.lines)

    def _imports(self) -> list[str]:
        imports = {"import pandas as pd", *map(str.strip, filter(is_import, self.statements))}
        if "np" in names_in(self._body()):
            imports.add("import numpy as np")
        return sorted(imports)

    def _text(self, imports: Sequence[str], helpers: str) -> str:
        title = "\n".join((_docstring(f"The flow {self.name}, as pandas code."), *self.notes))
        head = "\n".join((title, "", *imports))
        helpers = helpers and f"{_HEADING}\n\n{helpers}"
        body = self._body(_INDENT) or f"{_INDENT}pass"
        if self.signature:
            return _sections(head, f"def {self.signature}:\n{body}", helpers)
        declarations = _global_declarations(self._body())
        pipeline = "\n".join((f"def {_PIPELINE}():", *declarations, body))
        if not _is_equivalent(pipeline, self._body()):
            return _sections(head, helpers, self._body())
        return _sections(head, pipeline, helpers, f"{_PIPELINE}()")


def _global_declarations(body: str) -> list[str]:
    """Return the lines that declare every name which the body would bind in a module."""
    instructions = dis.get_instructions(compile(body, "<script>", "exec"))
    names = dict.fromkeys(step.argval for step in instructions if step.opname == "STORE_NAME")
    rows = textwrap.wrap(", ".join(names), 76, break_long_words=False)
    return [f"{_INDENT}global {row.removesuffix(',')}" for row in rows]


def _is_equivalent(function: str, body: str) -> bool:
    """Return whether a function does what its body does at the top of a module.

    The code of a user's own node type may not: a function allows neither a star import nor an
    annotated global, and its indentation changes a string of several lines.
    """
    try:
        compile(function, "<script>", "exec")
    except SyntaxError:
        return False
    (definition,) = ast.parse(function).body
    assert isinstance(definition, ast.FunctionDef)
    inside = [ast.dump(node) for node in definition.body if not isinstance(node, ast.Global)]
    return inside == [ast.dump(node) for node in ast.parse(body).body]


def _imported_names(statement: str) -> set[str]:
    aliases = (node for node in ast.walk(ast.parse(statement)) if isinstance(node, ast.alias))
    return {alias.asname or alias.name.partition(".")[0] for alias in aliases}


def _import_from(module: str, names: Sequence[str]) -> str:
    rows = "".join(f"{_INDENT}{name},\n" for name in names)
    return f"from {module} import (\n{rows})"


def _docstring(text: str) -> str:
    quoted = literal(text)
    return f'""{quoted}""' if quoted.startswith('"') else quoted


def _joined(definitions: Sequence[str]) -> str:
    """Join definitions in their order, since a constant may use a function."""
    sections: list[str] = []
    for is_function, texts in groupby(definitions, lambda text: text.startswith("def ")):
        if is_function:
            sections += texts
        else:
            sections.append("\n".join(texts))
    return _sections(*sections).rstrip()


def _sections(*sections: str) -> str:
    return "\n\n\n".join(filter(None, sections)) + "\n"
