"""Lets a *job* node run a job, by calling the server that the node's process belongs to."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine.reporting.tracer import current_trace
from vgd_kernel.features.jobs.model import ENDED
from vgd_kernel.features.jobs.notebook_secrets import RESULTS_PLACE
from vgd_kernel.features.jobs.outside_values import refusal_of
from vgd_kernel.features.jobs.running.results import masked_names
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.registry import installed
from vgd_kernel.model.services import NotebookResult
from vgd_kernel.services.run_record import FOLDER_VARIABLE, read_record
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.settings import read_settings, secrets_folder
from vgd_kernel.toolkit.security.redaction import conceal

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

POLL_S = 1.0
"""Polling interval for a run's progress."""


class ServerJobs:
    """The `JobStarter` of the platform."""

    def __init__(self, connect: Callable[[], Client], environment: Mapping[str, str]) -> None:
        """Use ``connect`` for each run; ``environment`` identifies the enclosing run."""
        self._connect = connect
        own = environment.get(FOLDER_VARIABLE)
        self._within = str(read_record(Path(own)).get("run", "")) if own else ""

    async def run(
        self,
        job: str,
        parameters: Mapping[str, Any],
        *,
        offered: Mapping[str, Any] | None = None,
        progress: Callable[[str], None] | None = None,
    ) -> NotebookResult:
        client = await asyncio.to_thread(self._connect)
        try:
            return await self._run(client, job, parameters, offered or {}, progress)
        finally:
            client.close()

    async def _run(
        self,
        client: Client,
        job: str,
        parameters: Mapping[str, Any],
        offered: Mapping[str, Any],
        progress: Callable[[str], None] | None,
    ) -> NotebookResult:
        status = await asyncio.to_thread(client.find_job, job)
        id, name = status["id"], status["name"]
        form = await asyncio.to_thread(client.job_form, status["target"])
        accepted = offered
        if form["parameters"] is not None:
            known = {each["name"] for each in form["parameters"]}
            accepted = {name: value for name, value in offered.items() if name in known}
        values = {**accepted, **parameters}
        if reason := refusal_of(status["target"], values):
            raise FlowError(reason)
        trace = current_trace()
        traceparent = trace.headers()["traceparent"] if trace else ""
        run = await asyncio.to_thread(
            client.run_job,
            id,
            values,
            within=self._within,
            traceparent=traceparent,
        )
        try:
            while run["state"] not in ENDED:
                if progress is not None:
                    far = run["progress"]
                    progress(far["text"] if far and far["text"] else run["state"])
                run = await asyncio.to_thread(client.wait_run, id, run["id"], timeout_s=POLL_S)
        except asyncio.CancelledError:
            await asyncio.to_thread(client.cancel_run, id, run["id"])
            raise
        if run["state"] != "succeeded":
            raise FlowError(f'Run {run["id"]} of job "{name}" {run["state"]}: {run["error"]}')
        took_s = run["finished"] - run["started"]
        results = await asyncio.to_thread(_unmasked, run, name)
        return NotebookResult(Path(run["output"]), results, took_s)


def _unmasked(run: Mapping[str, Any], job: str) -> dict[str, Any]:
    """Return a run's results with their secrets; raise `FlowError` if those are unavailable."""
    results = dict(run["results"])
    if names := masked_names(results):
        store = SecretStore(secrets_folder(read_settings(Path.cwd())), installed())
        text = store.get(RESULTS_PLACE.format(job=run["job"]))
        if not (stored := json.loads(text or "{}").get(run["id"])):
            raise FlowError(
                f'The result {names[0]!r} of job "{job}" contains a secret that is not available '
                "here. Leave it out of the result, and read it with vgd.secret(NAME) where needed."
            )
        for secret in stored[1]:
            conceal(secret)
        results |= stored[0]
    return results
