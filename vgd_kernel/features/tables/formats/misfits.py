"""Refuses a cell or a row that does not fit a file's table, unless ``on_misfit`` is "warn"."""

from collections.abc import Callable

from vgd_kernel.features.tables.formats.options import Options, Reading
from vgd_kernel.features.tables.refusal import RefusalError, Remedy
from vgd_kernel.model.errors import BadRows

ACCEPT_MISFITS = Remedy("Continue with a warning", 'on_misfit="warn"', {"onMisfit": "warn"})


def report_misfit(
    reading: Reading,
    options: Options,
    seen: str,
    outcome: str,
    rows: Callable[[], BadRows | None],
    *remedies: Remedy,
) -> None:
    """Refuse an invalid cell or row, or else warn of it and of the ``outcome``.

    Raises:
        RefusalError: The reading is strict.
    """
    if options.is_strict:
        text = f"{seen}. Fix the file."
        raise RefusalError(text, *remedies, ACCEPT_MISFITS, field="onMisfit", rows=rows())
    reading.warnings.append(f"{seen}; {outcome}.")
