"""The service's periodic tasks: publishing limits, collecting usage, and feature tasks."""

import asyncio
import contextlib
import json
import logging
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from pydantic import ValidationError
from vgd_server.forwarding import API, Forwarder
from yarl import URL

from vgd_kernel.feature import parts
from vgd_kernel.features.hub.spaces import SpaceSettings
from vgd_kernel.features.hub.spaces.hub_note import SERVICE_LOCK, HubNote, write_note
from vgd_kernel.features.hub.usage.hub_usage import COLLECT_EVERY_S, HubUsage, SpaceReport
from vgd_kernel.features.hub.usage.limits import table_json
from vgd_kernel.features.hub.web_service.running_spaces import RunningSpaces
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.system.files import atomic_writer
from vgd_kernel.system.sqlite import lock
from vgd_kernel.system.tasks import TaskSet

FILES_S = 2.0
"""How often the limits are read and tasks run: commands in the hub's folder change both."""

ANSWER_S = 15.0
"""The request timeout, so that a slow space does not delay the metrics of the others."""

logger = logging.getLogger("vgd_server.hub.chores")  # logging configurations name it


class PeriodicTasks:
    """Runs the hub's periodic tasks. Call all methods on the event loop that called `begin`."""

    def __init__(self, folder: Path, settings: SpaceSettings) -> None:
        """``folder`` holds the spaces; the hub's folder is the working directory."""
        hub = Path.cwd()
        files = settings.spaces_files and str(hub / Path(settings.spaces_files).expanduser())
        self._note = HubNote(hub, folder, files, settings.spaces_account)
        self.usage = HubUsage(folder)
        # the accounts of spaces may not be able to enter the hub's folder
        self._public = TemporaryDirectory(prefix="vgd-limits-", ignore_cleanup_errors=True)
        self._limits = Path(self._public.name) / "limits.json"
        self._collected: set[ServerPlace] = set()
        self._turn = asyncio.Lock()
        self._tasks = TaskSet("hub's chores")
        self._held = contextlib.ExitStack()

    def variables(self) -> dict[str, str]:
        """Return the variable that points a space to the published limits."""
        return {"VGD_HUB_LIMITS": str(self._limits)}

    def begin(self, spaces: RunningSpaces, forwarder: Forwarder) -> None:
        """Write the hub's note, publish the limits, and start the background tasks."""
        self._spaces, self._forwarder = spaces, forwarder
        if (held := lock(self._note.spaces / SERVICE_LOCK)) is not None:  # blocks restores
            self._held.callback(held.close)
        for step in (self._publish, lambda: write_note(self._note)):
            try:
                step()
            except (OSError, VgdError) as error:
                logger.warning("%s", error)
        self._tasks.spawn(_every(FILES_S, lambda: asyncio.to_thread(self._publish)))
        for task in parts("hub_periodic_task"):
            self._tasks.spawn(_every(FILES_S, partial(task.run, self._note, spaces.audit)))
        self._tasks.spawn(_every(COLLECT_EVERY_S, self.collect))

    async def close(self) -> None:
        """Cancel the tasks. An interrupted backup runs again at the next start."""
        await self._tasks.close()
        self._held.close()
        self._public.cleanup()

    async def apply_limits(self) -> None:
        """Make the running spaces reload the limits immediately."""
        await asyncio.to_thread(self._publish)
        await asyncio.gather(*(self._ask(at, "limits") for at in self._spaces.places().values()))

    async def collect(self, *, fresh: bool = False) -> None:
        """Collect usage from the running spaces; a new process sends its full history."""
        async with self._turn:
            places = self._spaces.places()
            query = f"usage?fresh={str(fresh).lower()}&since="
            answers = await asyncio.gather(
                *(
                    self._ask(at, query + ("2d" if at in self._collected else "2y"))
                    for at in places.values()
                )
            )
            reports = {}
            for name, answer in zip(places, answers, strict=True):
                with contextlib.suppress(ValidationError):
                    reports[name] = SpaceReport.model_validate(answer)
            await asyncio.to_thread(self.usage.take, reports)
            self._collected = {places[name] for name in reports}

    async def _ask(self, place: ServerPlace, path: str) -> Any:
        with contextlib.suppress(VgdError, TimeoutError, ValueError):
            async with asyncio.timeout(ANSWER_S):
                return await self._forwarder.read(place, URL(f"{place.url}{API}{path}"))
        return None

    def _publish(self) -> None:
        text = json.dumps(table_json(self.usage.limits.read()))
        with contextlib.suppress(FileNotFoundError):
            if self._limits.read_text("ascii") == text:
                self._limits.touch()  # protects it from temporary file cleanup
                return
        self._limits.parent.chmod(0o711)
        with atomic_writer(self._limits, mode=0o644, preserve=False, sync=False) as file:
            file.write(text.encode("ascii"))


async def _every(pause_s: float, work: Callable[[], Awaitable[None]]) -> None:
    """Run a task periodically; on failure, log the error once and back off."""
    trouble = ""
    while True:
        await asyncio.sleep(max(pause_s, 60.0) if trouble else pause_s)
        try:
            await work()
            trouble = ""
        except Exception as error:  # boundary: the service keeps running
            if str(error) != trouble:
                logger.error("%s", error, exc_info=not isinstance(error, (VgdError, OSError)))
            trouble = str(error)
