"""A device's steps of an upgrade: plan, install, activate, and report during the trial."""

from __future__ import annotations

import asyncio
import itertools
import logging
import platform
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec
from packaging.specifiers import SpecifierSet

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.locks import Lock
from vgd_kernel.features.upgrades.installer import install, reusable
from vgd_kernel.features.upgrades.requirements import Metadata, find_needs, read_packages
from vgd_kernel.features.upgrades.supervisor import INTERRUPTED
from vgd_kernel.features.upgrades.trial import REPORT_S, Report, problem_in
from vgd_kernel.features.upgrades.versions import Base, Installation, Trial, UpgradeId, Versions
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.system.files import write_private
from vgd_kernel.system.tasks import cancel_and_wait

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.worker.endpoint import Endpoint
    from vgd_kernel.features.deployments.worker.host import FlowHost
    from vgd_kernel.features.deployments.worker.process_restart import ProcessRestart

Json = dict[str, Any]

logger = logging.getLogger(__name__)


class Upgrader:
    """Handles the server's upgrade requests. Call all methods on one event loop."""

    def __init__(
        self, endpoint: Endpoint, host: FlowHost, home: Path, restart: ProcessRestart
    ) -> None:
        """Find out which installation this process runs."""
        self._endpoint, self._host, self._restart = endpoint, host, restart
        self._versions = Versions(home)
        self._own = self._versions.running(self._versions.read())
        self._base = self._own.base if self._own else Base.of_process()
        self._builds: dict[str, asyncio.Future[Installation | str]] = {}  # at most one
        self._expected: dict[str, str] | None = None
        self._is_canceled = False
        self._lock = asyncio.Lock()

    async def run(self) -> None:
        """Report while this version is on trial, and stop an installation when canceled."""
        try:
            for number in itertools.count():
                if await asyncio.to_thread(self._own_trial) is None:
                    break
                file, data = self._versions.report_file, msgspec.json.encode(self._report(number))
                with suppress(OSError):  # without reports, the trial fails
                    await asyncio.to_thread(write_private, file, data, sync=False)
                await asyncio.sleep(REPORT_S)
            await asyncio.Future()
        finally:
            await cancel_and_wait(*self._builds.values(), ignore_errors=True)

    def _own_trial(self) -> Trial | None:
        trial = self._versions.read().trial
        return trial if trial and trial.installation == self._own else None

    def _report(self, number: int = 0) -> Report:
        flows = {
            flow["name"]: {fault["node"]: fault["text"] for fault in flow["faults"]}
            for flow in self._host.hosted()
        }
        is_connected = self._endpoint.connected and self._expected is not None
        return Report(number, is_connected, self._is_canceled, flows, self._expected or {})

    async def answer(self, request: Json) -> Any:
        id, step = msgspec.convert(request["upgrade"], UpgradeId), request["step"]
        async with self._lock:
            if step == "status":
                return await self._status(id, request)
            trial = await asyncio.to_thread(self._own_trial)
            if self._restart.is_requested or trial is not None:
                raise FlowError("It is restarting or verifying another upgrade. Try again later.")
            if self._own is not None and self._own.id == id:
                raise FlowError("It already runs this upgrade.")
            match step:
                case "plan":
                    return await asyncio.to_thread(self._plan, request)
                case "compare":
                    lock = Lock.from_json(request["lock"])
                    return await asyncio.to_thread(reusable, lock, self._base)
                case "install":
                    await self._discard()
                    self._builds[id] = asyncio.ensure_future(self._install(id, request))
                case "discard":
                    await self._discard()
                case "activate":
                    return await self._activate(id, request)
                case _:
                    raise FlowError(f"Unknown upgrade step {step!r}. Upgrade it on its machine.")
        return None

    async def _status(self, id: str, request: Json) -> Json:
        state = await asyncio.to_thread(self._versions.read)
        if self._restart.is_requested:
            return {"phase": "restarting"}
        if id in state.rollbacks:  # a failed version may still be stopping
            is_back = self._own is None or self._own.id != id
            return {"phase": "rolled-back" if is_back else "trial", "reason": state.rollbacks[id]}
        if (trial := state.trial) and trial.installation.id == id:
            if trial.installation != self._own:  # the rollback could not be saved
                return {"phase": "rolled-back", "reason": INTERRUPTED}
            self._expected, self._is_canceled = request["expected"], request["is_canceled"]
            reason = problem_in(self._report(), trial) if self._expected is not None else ""
            return {"phase": "trial", "flows": list(trial.flows), "reason": reason}
        if self._own is not None and self._own.id == id:
            return {"phase": "upgraded"}
        if (build := self._builds.get(id)) is None or not build.done():
            return {"phase": "installing" if build else "absent"}
        if isinstance(result := build.result(), str):
            return {"phase": "failed", "reason": result}
        return {"phase": "installed"}

    def _plan(self, request: Json) -> dict[str, list[str]]:
        python = platform.python_version().rstrip("+")
        if not SpecifierSet(request["python"]).contains(python, prereleases=True):
            raise FlowError(
                f"The new version requires Python {request['python']}, but the device has "
                f"{python}. Upgrade it on its machine."
            )
        base = read_packages(self._base.sites)
        running = read_packages(Base.of_process().sites) if self._own else base
        return find_needs(Metadata(request["version"], request["requires"]), running, base)

    async def _install(self, id: str, request: Json) -> Installation | str:
        lock, cache = Lock.from_json(request["lock"]), self._host.service(Cache)
        try:
            return await install(
                self._versions, id, lock, self._base, cache, timeout_s=request["timeout_s"]
            )
        except (VgdError, OSError) as error:
            logger.error("The upgrade was not installed: %s", error)
            return str(error)

    async def _discard(self) -> None:
        while self._builds:
            id, build = self._builds.popitem()
            await cancel_and_wait(build, ignore_errors=True)
            await asyncio.to_thread(self._versions.remove, id)

    async def _activate(self, id: str, request: Json) -> list[str]:
        build = self._builds.get(id)
        if build is None or not build.done() or isinstance(new := build.result(), str):
            raise FlowError("The new version is not installed. Start the upgrade again.")
        flows = {
            flow["name"]: [fault["node"] for fault in flow["faults"] if fault["kind"] != "starting"]
            for flow in self._host.hosted()
        }
        state = await asyncio.to_thread(self._versions.read)
        state.trial = Trial(new, flows, request["timeout_s"], request["soak_s"])
        await asyncio.to_thread(self._versions.write, state)
        logger.info("Restarting to upgrade to %s", new.version)
        self._restart.request()
        return list(flows)
