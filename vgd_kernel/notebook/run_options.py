"""Assembles the services and limits of a run in this process."""

from dataclasses import replace
from pathlib import Path
from typing import Any, Literal

from vgd_kernel.engine import RunOptions
from vgd_kernel.model.catalog.community import EndsWhenIdle
from vgd_kernel.model.document.partial_runs import Part
from vgd_kernel.model.document.pins import PinReader
from vgd_kernel.model.services import RESUMED_SINCE, StepMemory
from vgd_kernel.services.file_versions import FileVersions
from vgd_kernel.services.pins import read_pin
from vgd_kernel.services.run_record import APPENDS_VARIABLE
from vgd_kernel.settings import whole_environment
from vgd_kernel.toolkit.runtime.append_log import AppendLog
from vgd_kernel.toolkit.runtime.items import Chosen, KeptItems
from vgd_kernel.toolkit.runtime.platform_context import InNotebook
from vgd_kernel.toolkit.runtime.read_files import ReadFiles
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS_VARIABLE, WatermarkLog

Mode = Literal["live", "canvas", "job"]
"""The kind of a run. Code starts a ``live`` one, whose steps the watchdog limits. A batch that the
``canvas`` starts has no time limit. A ``job`` never has one, and ends when it is idle."""


def with_services(
    options: RunOptions, memory: StepMemory, part: tuple[Part, str] | None
) -> RunOptions:
    """Add what a flow's steps share across runs. Services that the options have take precedence."""
    environment = dict(options.environment)
    if part is not None:
        # Unchanged notebooks are reused upstream of a node, but run again from that node on.
        environment[RESUMED_SINCE] = "0" if part[0] == "to" else "inf"
    elif memory.continued_s is None:
        memory.writes = []
    services: dict[type, Any] = {
        InNotebook: InNotebook(),
        StepMemory: memory,
        AppendLog: AppendLog(memory.writes, is_repeat=memory.continued_s is not None),
        PinReader: PinReader(read_pin),
        ReadFiles: FileVersions(),
    }
    if part is None:
        is_continued, chosen = memory.continued_s is not None, Chosen(*memory.chosen_items)
        services[KeptItems] = KeptItems(is_continued, chosen, memory.items_of_loops)
    variables = whole_environment()
    if job_log := variables.get(APPENDS_VARIABLE):  # its cells may do anything
        services[AppendLog] = AppendLog.of_job(Path(job_log), is_strict=False, is_nested=True)
    if watermarks := variables.get(WATERMARKS_VARIABLE):
        services[WatermarkLog] = WatermarkLog(Path(watermarks), is_partial=part is not None)
    return replace(options, environment=environment, services={**services, **options.services})


def with_limits(options: RunOptions, mode: Mode, *, is_in_job: bool) -> RunOptions:
    """Set how long the run and its steps may take; see `Mode`."""
    if mode == "job":
        services = {**options.services, EndsWhenIdle: EndsWhenIdle()}
        return replace(options, node_time_limit_s=None, services=services)
    if mode == "canvas" or is_in_job:
        return replace(options, limits_batches=False)
    return options
