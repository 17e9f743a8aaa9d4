"""The jupyter-scheduler execution manager: runs a job with `Runner` and writes its output files."""

import asyncio
import json
from pathlib import Path
from typing import Any

import nbformat
from jupyter_scheduler.executors import ExecutionManager
from jupyter_scheduler.models import JobFeature

from vgd_kernel.features.jobs.run_page import apply_tags
from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running import Outcome
from vgd_kernel.features.jobs.running.folder import LOG
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.features.jobs.running.targets import read_parameters
from vgd_kernel.model.errors import VgdError
from vgd_kernel.settings import SERVER_FOLDER_VARIABLE, whole_environment


class VGDExecution(ExecutionManager):  # type: ignore[misc]  # jupyter_scheduler has no types
    """Runs one job, in a process that jupyter-scheduler started for it."""

    def execute(self) -> None:
        """Run the staged copy of the file and write what the job is to leave.

        Raises:
            VgdError: It failed; the text says where. The executed notebook is left all the same.
        """
        job = self.model
        target = Path(self.staging_paths["input"])
        folder = target.with_name("run")
        root = Path(self.root_dir).expanduser().resolve()
        runner = Runner(FLOW_COMMAND, {**whole_environment(), SERVER_FOLDER_VARIABLE: str(root)})
        outcome = Outcome(output=folder / target.name if target.suffix == ".ipynb" else None)
        try:
            outcome = asyncio.run(
                runner.run(
                    target,
                    job.parameters or {},
                    run=job.job_id,
                    folder=folder,
                    progress=lambda _: None,
                )
            )
        finally:
            for format in job.output_formats:
                text = _written(format, target, folder, outcome)
                Path(self.staging_paths[format]).write_text(text, encoding="utf-8", newline="\n")

    def supported_features(self) -> dict[JobFeature, bool]:
        offered = {"job_name", "parameters", "output_formats", "stop_job", "delete_job"}
        return {feature: feature.value in offered for feature in JobFeature}

    def validate(self, input_path: str) -> bool:
        try:
            read_parameters(Path(input_path))
        except VgdError:
            return False
        return True


def _written(format: str, target: Path, folder: Path, outcome: Outcome) -> str:
    """Return a job's output in one of the formats."""
    if format == "json":
        return json.dumps(outcome.results, indent=1, default=repr)
    from nbconvert import get_exporter

    exporter: Any = get_exporter  # nbconvert has types, but not here
    notebook = _notebook(target, folder, outcome)
    if format != "ipynb":
        apply_tags(notebook)
    text, _ = exporter(format)().from_notebook_node(notebook)
    return str(text)


def _notebook(target: Path, folder: Path, outcome: Outcome) -> Any:
    """Return the executed notebook, or for a flow, a new notebook with its results and log."""
    if outcome.output is not None and outcome.output.exists():
        return nbformat.read(outcome.output, as_version=4)
    log = folder / LOG
    parts = {
        "Results": json.dumps(outcome.results, indent=1, default=repr),
        "Log": log.read_text(encoding="utf-8", errors="replace") if log.exists() else "",
    }
    cells = [f"# {target.name}", *(f"## {name}\n```\n{text}\n```" for name, text in parts.items())]
    return nbformat.v4.new_notebook(cells=[nbformat.v4.new_markdown_cell(cell) for cell in cells])
