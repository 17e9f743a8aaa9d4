"""Runs in the kernel of a job with ``record_pandas``; `pandas_recording` calls it between cells."""

from functools import cache
from pathlib import Path
from typing import Any

from IPython.core.getipython import get_ipython
from IPython.display import JSON

from vgd_kernel.features.jobs.running.folder import NOTEBOOK_VARIABLE
from vgd_kernel.features.jobs.running.pandas_datasets import NotebookDatasets
from vgd_kernel.features.tables.watching.findings import check_before_dropping
from vgd_kernel.features.tables.watching.recording.kernel import watch_kernel
from vgd_kernel.features.tables.watching.steps import Recording
from vgd_kernel.features.tables.watching.summary import summary_of
from vgd_kernel.services.run_record import APPENDS_VARIABLE, DATASETS_VARIABLE
from vgd_kernel.settings import whole_environment
from vgd_kernel.toolkit.runtime.append_log import AppendLog
from vgd_kernel.toolkit.runtime.dataset_recording import DatasetLog


@cache
def start() -> tuple[Recording, NotebookDatasets]:
    """Begin to record the steps of the cells, and the datasets that they use."""
    environment = whole_environment()
    file = environment.get(APPENDS_VARIABLE)
    datasets = NotebookDatasets(
        Path(environment[NOTEBOOK_VARIABLE]).name,
        DatasetLog.listed_in(environment[DATASETS_VARIABLE]),
        AppendLog.of_job(Path(file), is_strict=False, is_nested=True) if file else None,
    )
    datasets.start()
    recording = watch_kernel(get_ipython())
    check_before_dropping(recording)
    return recording, datasets


def report(*, check: bool) -> Any:
    """Return the summary of the recording in a form that the kernel sends as JSON.

    ``check`` is set after the last cell.
    """
    recording, datasets = start()
    if check:
        datasets.finish()
    datasets.after_cell()
    return JSON(summary_of(recording, check=check))
