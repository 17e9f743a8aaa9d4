"""Stores each flow job's sandbox settings, and builds the variables that confine its runs."""

import shlex
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import Any

from vgd_kernel.features.jobs.running.flow_parameters import read_flow
from vgd_kernel.features.jobs.running.folder import NO_SECRETS_IN_SANDBOX
from vgd_kernel.features.jobs.running.notebook_parameters import NOTEBOOK_SUFFIXES
from vgd_kernel.features.jobs.running.targets import FLOW
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.services.confinement.access import Access, Subject
from vgd_kernel.services.confinement.config import variables_of
from vgd_kernel.services.confinement.grants import Grants, SandboxChoice, SandboxTable
from vgd_kernel.services.store import Store


class JobSandboxes:
    """Applies the server's `Access` rules to jobs' sandbox choices. Every method blocks."""

    def __init__(self, store: Store, access: Access, root: Path) -> None:
        self._store, self._access, self._root = store, access, root

    def choice(self, id: str) -> SandboxChoice:
        return self._store[SandboxTable].get(f"job:{id}")

    def forget(self, id: str) -> None:
        self._store[SandboxTable].put(f"job:{id}", SandboxChoice())

    def describe(self, id: str, target: str) -> dict[str, Any]:
        """Return the access of a job.

        Raises:
            VgdError: It runs a notebook, or its flow cannot be read.
        """
        return self._access.describe(self._subject(id, target))

    def _subject(self, id: str, target: str) -> Subject:
        path = PurePosixPath(_flow(target))
        entries = read_flow(self._root / path).entries()
        return Subject("jobs", path.name, str(path.parent), entries, self.choice(id))

    def warnings(self, name: str, target: str) -> list[str]:
        """Return what the sandbox will refuse a job, which may not be saved yet."""
        jobs = (row.job for row in self._store[JobTable].all())
        id = next((job.id for job in jobs if (job.name, job.target) == (name, target)), "")
        texts = []
        with suppress(VgdError, OSError):  # a notebook has no sandbox; a run reports the rest
            reach = self._access.reach(subject := self._subject(id, target))
            texts = [each["message"] for each in reach["refused"] if each["certain"]]
            if reach["sandbox"]["enabled"] and "notebook" not in reach["sandbox"]["nodes"]:
                files = (self._root / subject.folder / path for path in reach["read"])
                notebooks = (
                    file for file in files if file.suffix in NOTEBOOK_SUFFIXES and file.is_file()
                )
                if any(b".secret(" in file.read_bytes() for file in notebooks):
                    texts.append(NO_SECRETS_IN_SANDBOX)
        grant = f"grant {shlex.quote(name or 'NAME')} --job"
        return [
            text.replace("grant NAME", grant).replace(" (for a job, add --job)", "")
            for text in dict.fromkeys(texts)
        ]

    def change(self, id: str, target: str, enabled: bool | None, grants: Grants | None) -> None:
        """Change the sandbox for the runs that start from now on.

        Raises:
            FlowError: The job runs a notebook, or the change is not allowed.
        """
        _flow(target)
        choice = self._access.changed("jobs", self.choice(id), enabled, grants)
        self._store[SandboxTable].put(f"job:{id}", choice)

    def variables(self, id: str) -> dict[str, str]:
        """Return the variables that give a run its policy, whatever its folder's settings say."""
        policy = self._access.policy(Subject("jobs", "", "", (), self.choice(id)))
        homes = [str(self._root / Path(home).expanduser()) for home in self._access.homes]
        return variables_of(policy, "jobs", homes) if policy.confined else {}


def _flow(target: str) -> str:
    if not target.endswith(FLOW):
        raise FlowError(
            f"{target} is a notebook, and notebook jobs cannot be sandboxed. Run it from a "
            "notebook node in a flow instead."
        )
    return target
