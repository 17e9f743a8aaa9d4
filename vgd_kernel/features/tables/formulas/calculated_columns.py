"""Puts the formulas that a step takes in place of columns into temporary columns.

Such a column is named after its formula, so errors, warnings and exported scripts make sense.
"""

from collections.abc import Container, Iterable, Iterator, Mapping

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formulas.compiler import value_of
from vgd_kernel.features.tables.formulas.parser import Syntax, parse
from vgd_kernel.features.tables.formulas.values import Scope
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.table import Table, literal

_PREFIXES = {"negative": "-", "not": "not "}


@dataclass(frozen=True, slots=True)
class Formula:
    """A parsed formula, or a part of one; ``field`` gets its errors."""

    syntax: Syntax
    field: str

    @classmethod
    def of_text(cls, text: str, field: str) -> Formula:
        """Parse a formula.

        Raises:
            FieldError: It is invalid.
        """
        return cls(parse(text, field), field)

    @classmethod
    def of_column(cls, name: str, field: str) -> Formula:
        return cls(Syntax("column", name), field)

    @property
    def column(self) -> str | None:
        """The name of the column, if the formula is only that."""
        return self.syntax.value if self.syntax.form == "column" else None

    @property
    def columns(self) -> list[str]:
        """The columns that it uses, from left to right."""
        return [each.value for each in self.syntax.find("column")]


def reads_of(columns: Iterable[str], formulas: Iterable[str]) -> Reads:
    """Return the inputs of a step that has both columns and formulas."""
    parts = [Reads.of_formula(text) for text in formulas]
    names = {*columns, *(name for part in parts for name in part.columns or ())}
    return Reads(names, clock=any(part.clock for part in parts))


def shape_of(syntax: Syntax) -> tuple[object, ...]:
    """Return a key that is equal for formulas that differ only in spelling and position."""
    return syntax.form, repr(syntax.value), *map(shape_of, syntax.parts)


def label_of(syntax: Syntax) -> str:
    """Return a formula as text for people to read; it need not parse."""
    if syntax.form == "column":
        return str(syntax.value)
    if syntax.form == "constant":
        return "null" if syntax.value is None else repr(syntax.value)
    parts = [label_of(part) for part in syntax.parts]
    if syntax.form == "keyword":
        return f"{syntax.value}: {parts[0]}"
    if syntax.form != "operator" or syntax.value in ("between", "null"):
        return f"{syntax.value or ''}({', '.join(parts)})"
    operands = [
        f"({label})" if part.form == "operator" else label
        for part, label in zip(syntax.parts, parts, strict=True)
    ]
    if syntax.value == "in":
        return f"{operands[0]} in ({', '.join(parts[1:])})"
    if syntax.value in _PREFIXES:
        return _PREFIXES[syntax.value] + operands[0]
    return f" {syntax.value} ".join(operands)


def unused_name(name: str, taken: Container[str]) -> str:
    """Return a name, with a number if it is taken."""
    candidate, number = name, 1
    while candidate in taken:
        number += 1
        candidate = f"{name} ({number})"
    return candidate


def with_columns(table: Table, formulas: Mapping[str, Formula]) -> Iterator[str]:
    """Yield the code that sets a column for each formula. All see the table as it was before."""
    codes = {}
    for name, formula in formulas.items():
        scope = Scope(table, formula.field)
        codes[name] = scope.stored(value_of(scope, formula.syntax))
    yield table.assign(codes)


def warn_of_division(table: Table, formulas: Mapping[str, Formula]) -> None:
    """Warn of the infinite values in the columns of `with_columns` that have a division."""
    for name, formula in formulas.items():
        is_float = table.frame is not None and table.frame[name].dtype.kind == "f"
        if is_float and any(map(_may_divide_by_zero, formula.syntax.find("operator"))):
            table.warn_if(
                f"{table}[{literal(name)}].abs() == np.inf",
                f'Division by zero in "{name}" gives infinite values. To leave them out, test the '
                "divisor with if(…).",
            )


def _may_divide_by_zero(operation: Syntax) -> bool:
    divisor = operation.parts[-1]
    return operation.value in ("/", "//") and not (divisor.form == "constant" and divisor.value)
