"""What a job gains in a JupyterHub: it and its report can be shared."""

from __future__ import annotations

from vgd_kernel.features.hub.notebook.sharing import Shares
from vgd_kernel.features.hub.sharing import Level
from vgd_kernel.features.jobs.notebook.base_job import BaseJob


class JobSharing(BaseJob):
    """Adds `Job.share`, `Job.share_report` and `Job.unshare`."""

    def share(self, to: str, may: Level = "look") -> Shares:
        """Share it with a user or an ``@GROUP`` of the hub, as far as their role allows.

        Args:
            to: Who gets it.
            may: ``look``: its runs, logs and reports; ``run``: also run, cancel and pause it;
                ``edit``: also change its schedule, parameters and notices, but not its file.
        """
        return Shares([self._server().share("job", self.id, to, may)])

    def share_report(self, to: str) -> Shares:
        """Let a user or an ``@GROUP`` open `report_url`, and see nothing else of the job."""
        return Shares([self._server().share("report", self.id, to)])

    def unshare(self, to: str = "") -> None:
        """Withdraw the job and its report from a user or group, or from all."""
        self._server().withdraw(["job", "report"], self.id, to)


__all__ = ("JobSharing",)
