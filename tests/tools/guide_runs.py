"""Runs the notebooks of the guide with papermill, as a schedule does, beside a real server."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from shutil import ignore_patterns
from typing import Any

import nbformat
from mail_server import mail_server
from model_server import ModelServer
from patience import server_variables
from ports import free_port

from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running import Outcome
from vgd_kernel.features.jobs.running.folder import LOG, read_record
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer
from vgd_kernel.settings import whole_environment

NOTEBOOKS = Path(__file__).parents[2] / "notebooks"
PARAMETERS: dict[str, dict[str, Any]] = {
    "1_start/1_first_flow": {},
    "1_start/2_canvas": {},
    "1_start/3_debug": {},
    "1_start/4_extend": {},
    "1_start/5_problems": {},
    "1_start/6_pandas": {},
    "2_data/1_reports": {},
    "2_data/2_jobs": {},
    "2_data/3_sql": {},
    "2_data/4_api_load": {},
    "2_data/5_pipelines": {"weeks": 20},
    "2_data/6_stale": {},
    "2_data/7_for_each": {"depths": [1, 4], "days": 4},
    "3_automation/1_routing": {"years": [1952, 2007]},
    "3_automation/2_deploy": {"districts": 50},
    "3_automation/3_rollouts": {},
    "3_automation/4_modbus": {},
    "3_automation/5_sensors": {},
    "3_automation/6_mesh": {"invoices": 4},
    "3_automation/7_sandbox": {},
    "3_automation/8_testing": {"meals": 16},
    "3_automation/9_nodes": {},
    "4_ai/1_labeling": {},
    "4_ai/2_rag": {"answered": 3},
    "4_ai/3_agent": {},
    "4_ai/4_publish": {},
    "4_ai/5_models": {},
    "4_ai/6_plant": {},
    "5_administration/1_hub": {},
    "5_administration/2_sharing": {},
    "5_administration/3_go_live": {},
    "5_administration/4_k8s": {},
    "6_coming_from/1_node_red": {},
    "6_coming_from/2_n8n": {},
    "6_coming_from/3_airflow": {},
    "6_coming_from/4_knime": {},
}
SERVED = (
    "1_start/1_first_flow",
    "2_data/1_reports",
    "2_data/2_jobs",
    "2_data/4_api_load",
    "2_data/5_pipelines",
    "2_data/6_stale",
    "2_data/7_for_each",
    "3_automation/2_deploy",
    "3_automation/3_rollouts",
    "3_automation/4_modbus",
    "3_automation/6_mesh",
    "4_ai/3_agent",
    "4_ai/6_plant",
    "5_administration/2_sharing",
    "6_coming_from/3_airflow",
)
"""Those that talk to the server. They take turns: some kill a worker, or list all jobs."""

LIMIT_S = 400
"""For one notebook that hangs."""


def add_checks(folder: Path) -> None:
    """Add the cells that record the values for the tests to a copy of the guide."""
    text = Path(__file__).with_name("guide_checks.txt").read_text("utf-8")
    for section in text.split("\n# %% ")[1:]:
        name, _, code = section.partition("\n")
        file = folder / f"{name}.ipynb"
        notebook = nbformat.read(file, as_version=4)
        tags = [cell.metadata.get("tags", ()) for cell in notebook.cells]
        position = next((n for n, each in enumerate(tags) if "cleanup" in each), len(tags))
        imports = "import vgd_kernel as vgd\nfrom vgd_kernel import result\n"
        notebook.cells.insert(position, nbformat.v4.new_code_cell(imports + code))
        nbformat.write(notebook, file)


def _ticket_answer(request: dict[str, Any]) -> str:
    """Answer as a model that recognizes one more ticket with the second prompt."""
    instructions, question = (turn["content"] for turn in request["messages"])
    if "order_number" in instructions:
        return '{"order_number": 1041, "wants_refund": false}'
    is_technical = "team" in question and "app" in question
    return '{"category": "technical"}' if is_technical else '{"category": "billing"}'


class Guide:
    """Runs each notebook once, two side by side; one that fails takes no other with it.

    Attributes:
        folder: The copy of the guide. Each notebook runs in its own subfolder.
        server: The server of that folder, with two Dask workers.
        mailbox: The emails that they have sent.
    """

    def __init__(self, work: Path, until_the_end: ExitStack, source: Path) -> None:
        self._work = work
        self.folder = work / "notebooks"
        shutil.copytree(source, self.folder, ignore=ignore_patterns("runs"))
        if source == NOTEBOOKS:  # the checks use the variables of today's notebooks
            add_checks(self.folder)
        variables = whole_environment() | server_variables() | {"VGD_WORKERS": "2"}
        self.mailbox = until_the_end.enter_context(mail_server())
        variables["VGD_HTTP_PORT"] = str(free_port())
        variables["VGD_MAIL_SERVER"] = self.mailbox.url
        variables["VGD_STATE_DIR"] = self._state = str(work / "server")
        config = HeadlessConfig(str(self.folder.resolve()), state="")
        self.server = HeadlessServer(config, variables)
        until_the_end.callback(self.server.close)
        self._model = until_the_end.enter_context(ModelServer())
        self._model.otherwise = _ticket_answer
        self._lanes = {is_served: ThreadPoolExecutor(1) for is_served in (True, False)}
        for lane in self._lanes.values():
            until_the_end.callback(lane.shutdown)
        self._runs: dict[str, Future[Outcome]] = {}

    def begin(self, name: str) -> Future[Outcome]:
        if name not in self._runs:
            lane = self._lanes[name in SERVED]
            self._runs[name] = lane.submit(lambda: asyncio.run(self._run(name)))
        return self._runs[name]

    def results(self, name: str) -> dict[str, Any]:
        run = self.begin(name)
        if error := run.exception():
            error.add_note(self._job_logs())
        return run.result().results

    def _job_logs(self) -> str:
        """Return the errors and logs of the jobs' runs; a notebook shows only their state."""
        reports = []
        for log in sorted(self.folder.rglob(f"runs/**/{LOG}")):
            error = read_record(log.parent).get("error")
            reports.append(f"{log.parent}: {error or 'no error'}\n{log.read_text('utf-8')[-2000:]}")
        return "\n".join(reports)

    async def _run(self, name: str) -> Outcome:
        work, server = self._work / Path(name).name, self.server.place
        own = {"VGD_STATE_DIR": str(work / "state"), "JUPYTER_RUNTIME_DIR": str(work / "ran")}
        if name in SERVED:
            own |= {"VGD_SERVER_URL": server.url, "VGD_SERVER_TOKEN": server.token}
        port = (
            {"port": free_port()}
            if name in ("6_coming_from/1_node_red", "6_coming_from/2_n8n")
            else {}
        )
        parameters = PARAMETERS[name] | port
        if name == "2_data/2_jobs":
            chat = f"mailto://127.0.0.1:{self.mailbox.port}?from=vgd@plant.example&to=chat@plant.example"
            parameters |= {"email_to": "team@plant.example", "webhook_url": chat}
        if name == "3_automation/4_modbus":
            own["VGD_HTTP_PORT"] = str(free_port())  # of the worker that it starts
            parameters |= {"port": free_port()}
        if name in ("2_data/7_for_each", "4_ai/6_plant"):
            own["VGD_STATE_DIR"] = self._state  # it registers a model for the server
        if name == "4_ai/1_labeling":
            parameters |= {"model_url": self._model.url}
        async with asyncio.timeout(LIMIT_S):
            return await Runner(FLOW_COMMAND, whole_environment() | server_variables() | own).run(
                self.folder / f"{name}.ipynb", parameters, run="r",
                folder=work / "run", progress=lambda _: None,
            )  # fmt: skip


@contextmanager
def running_guide(work: Path, source: Path = NOTEBOOKS) -> Iterator[Guide]:
    with ExitStack() as until_the_end:
        yield Guide(work, until_the_end, source)
