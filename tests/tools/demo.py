"""``make demo``: the main job without a browser.

Runs the first notebook by papermill, as a schedule would: it turns a CSV file into a report,
schedules the report, and deploys a webhook on the built-in Dask cluster. Prints the results that
the notebook recorded and the path of the executed copy.
"""

from __future__ import annotations

import asyncio
import json
import sys
import tempfile
import time
from pathlib import Path

from vgd_kernel.features.jobs.model import Progress
from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running.folder import new_folder
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.model.errors import VgdError
from vgd_kernel.settings import whole_environment

ROOT = Path(__file__).parents[2]


def main() -> int:
    """Run the notebook and print what came of it."""
    notebook = ROOT / "notebooks" / "1_start/1_first_flow.ipynb"
    print(f"Running {notebook.relative_to(ROOT)} with papermill…", flush=True)
    begun = time.monotonic()
    try:
        # a state of its own, so that a JupyterLab that runs on the same folder is not disturbed
        with tempfile.TemporaryDirectory(prefix="vgd-demo-") as state:
            runner = Runner(FLOW_COMMAND, {**whole_environment(), "VGD_STATE_DIR": state})
            running = runner.run(
                notebook, {}, run="demo", folder=new_folder(notebook), progress=_show
            )
            done = asyncio.run(running)
    except VgdError as error:
        print(f"visualgriddev: {error}", file=sys.stderr)
        return 1
    for name, value in done.results.items():
        text = json.dumps(value, ensure_ascii=False)
        print(f"  {name:<22} {text[:200]}")
    print(f"Done in {time.monotonic() - begun:.1f} s; the executed notebook: {done.output}")
    return 0


def _show(progress: Progress) -> None:
    print(f"  {progress.done:>3} of {progress.of}  {progress.text}", flush=True)


if __name__ == "__main__":
    sys.exit(main())
