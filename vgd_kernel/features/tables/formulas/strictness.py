"""Strict functions, which fail where a value would otherwise become an empty cell."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import replace

from vgd_kernel.features.tables.formulas.values import Binding, Scope, Value
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.warned_cells import cells

_are_rows_made_up = ContextVar("are_rows_made_up", default=False)


@contextmanager
def made_up_rows() -> Iterator[None]:
    """Let strict functions pass while steps run on probes; their query checks the real rows."""
    token = _are_rows_made_up.set(True)
    try:
        yield
    finally:
        _are_rows_made_up.reset(token)


def require_filled(
    scope: Scope, result: Value, source: Value, problem: str, advice: str, *, where: str = ""
) -> Value:
    """Return a result that must have a value wherever its source has one.

    Args:
        problem: The error's cause; ``{cells}`` stands for the source's first cells and their rows.
        where: The code of the rows that need a value, if these are fewer.

    Raises:
        FieldError: A row that ``if`` chooses has lost its value.
    """
    table, source = scope.table, scope.series(source)
    is_required = " & ".join([where or f"~{source.within()}.isna()", *scope.conditions])
    if table.frame is not None and not _are_rows_made_up.get():
        frames = {table.name: table.frame}
        is_lost = evaluate(f"{result.within()}.isna() & {is_required}", frames).to_numpy(bool)
        if is_lost.any():
            texts = functions()["spell_cells"](evaluate(source.code, frames))
            places = cells(texts, is_lost, is_second=table.is_second)
            raise scope.wrong(problem.replace("{cells}", places), advice, source.span)
    code = f"expect_filled({result.code}, {is_required})"
    return replace(result, code=code, binding=Binding.ATOM, column=None, array="")
