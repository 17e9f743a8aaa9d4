"""Fails an exported script where the flow's step would refuse its table."""

from typing import Any


def refuse_cells(cells: Any, is_refused: Any, problem: str, advice: str) -> None:
    """Raise an error that names a column's first refused cells, if it has any."""
    if len(refused := cells[is_refused]):
        places = ", ".join(f"{cell!r} at index {at}" for at, cell in refused.head(3).items())
        more = f" and {len(refused) - 3:,} more" if len(refused) > 3 else ""
        subject = "A formula" if cells.name is None else f"Column {cells.name!r}"
        raise ValueError(f"{subject} has {problem}: {places}{more}. {advice}")


__all__ = ("refuse_cells",)
