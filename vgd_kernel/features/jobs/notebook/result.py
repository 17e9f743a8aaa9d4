"""``vgd.result`` and ``vgd.output``: store values and files with the current run."""

import math
import sys
from datetime import date
from decimal import Decimal
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.running.results import RESULT_TYPE, add_result
from vgd_kernel.toolkit.runtime.append_log import add_warning
from vgd_kernel.toolkit.values.serialize import to_jsonable, to_unredacted


def result(name: str, value: Any) -> None:
    """Record a result of the current notebook, or of the flow when called in a Python node.

    Results are listed with a job's runs, and ``notebook`` nodes pass them downstream. In a
    notebook, the result is also shown in the cell output.

    Args:
        name: The result name. Recording the same name again overwrites the value.
        value: Any JSON-serializable value. Tables are truncated to 200 rows.

    Raises:
        MessageError: The value is not JSON-serializable.
    """
    plain, secrets = to_unredacted(value, strict=True)
    if "ipykernel" not in sys.modules and (folder := _run_folder()) is not None:
        add_result(folder, name, plain)
        return
    from IPython.display import display

    text = f"{name} = {value!r}"
    if mask := getattr(sys, "vgd_mask", None):  # the client passes on the value and saves it masked
        for secret in secrets:
            mask(secret)
    else:
        plain, text = to_jsonable([plain, text])
    bundle = {RESULT_TYPE: {"name": name, "value": plain}, "text/plain": text}
    display(bundle, raw=True)
    if hasattr(sys, "vgd_files") and (change := _change(value)):  # in a step
        from vgd_kernel.services.run_record import APPENDS_VARIABLE
        from vgd_kernel.settings import whole_environment

        if log := whole_environment().get(APPENDS_VARIABLE):
            add_warning(Path(log).parent, f"The result {name!r} is passed on as JSON: {change}.")


def _change(value: Any) -> str:
    """Describe how JSON would alter a value in a way that is easy to miss, if it would."""
    if isinstance(value, dict):
        has_texts = all(isinstance(key, str) for key in value)
        return _change(list(value.values())) if has_texts else "keys become text"
    if isinstance(value, list | tuple):
        return max(map(_change, value), default="")
    if isinstance(value, float) and not math.isfinite(value):
        return "NaN and infinity become None"
    if hasattr(type(value), "reset_index"):
        return "tables lose their index and types, and a DataFrame keeps 200 rows; pass a file"
    if isinstance(value, Decimal):
        return "decimals become floats or text; pass str(value) to a parameter declared as Decimal"
    if isinstance(value, date):
        return "dates become text; pass value.isoformat() to a parameter declared as a date"
    return ""


def output(name: str) -> Path:
    """Return the path for an output file that is stored with the current run.

    Outside a job, the path is in the working directory, so the same code works in both cases:
    ``table.to_csv(vgd.output("prices.csv"))``.

    Args:
        name: The file name. Parent folders are created as needed.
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
