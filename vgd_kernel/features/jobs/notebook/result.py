"""Results and files of a notebook or a flow: what outlives its run."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.running.results import RESULT_TYPE, add_result
from vgd_kernel.model.serialise import to_jsonable


def result(name: str, value: Any) -> None:
    """Record a result of this notebook, or of the flow whose Python node calls.

    A job's runs list their results; ``notebook`` nodes hand them on. In a notebook the cell's
    output shows it, too.

    Args:
        name: Name of the result; the last value under a name counts.
        value: Anything with a JSON form (tables are cut to their first 200 rows).

    Raises:
        MessageError: The value has no JSON form.
    """
    plain = to_jsonable(value, strict=True)
    if "ipykernel" not in sys.modules and (folder := _run_folder()) is not None:
        add_result(folder, name, plain)
        return
    from IPython.display import display

    bundle = {RESULT_TYPE: {"name": name, "value": plain}, "text/plain": f"{name} = {value!r}"}
    display(bundle, raw=True)


def output(name: str) -> Path:
    """Return the path for a file that belongs to this run, and is kept with it.

    Outside of a job the file lies in the working directory, so the same line does for both:
    ``table.to_csv(vgd.output("prices.csv"))``.

    Args:
        name: Name of the file; folders in it are made.
    """
    path = (_run_folder() or Path.cwd()) / name
    path.parent.mkdir(parents=True, exist_ok=True)
    return path


def _run_folder() -> Path | None:
    # most notebooks only record results: they need not wait for these
    from vgd_kernel.services.run_record import FOLDER_VARIABLE
    from vgd_kernel.settings import whole_environment

    folder = whole_environment().get(FOLDER_VARIABLE)
    return Path(folder) if folder else None


__all__ = ("output", "result")
