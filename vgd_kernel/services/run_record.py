"""How a process finds the folder of its job's run, and the record in that folder."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from vgd_kernel.system.files import read_json_object

RECORD = "run.json"
"""What ran, with which parameters, and what came of it."""


HISTORY = ".history"
"""The folder, in that of a run, with what each node of its flows did; see `services.history`."""


FOLDER_VARIABLE = "VGD_RUN_FOLDER"
"""Environment variable that tells the processes of a run its folder."""


def write_record(folder: Path, record: dict[str, Any]) -> None:
    """Write the record of a run."""
    text = json.dumps(record, indent=1, ensure_ascii=False, default=repr)
    (folder / RECORD).write_text(text + "\n", encoding="utf-8", newline="\n")


def read_record(folder: Path) -> dict[str, Any]:
    """Return the record of a run, empty when there is none."""
    return read_json_object(folder / RECORD)
