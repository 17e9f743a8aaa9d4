"""Adds methods to `Job` that share a job or its report."""

from vgd_kernel.features.hub.notebook.sharing import Shares, share_item
from vgd_kernel.features.hub.sharing import Level
from vgd_kernel.features.jobs.notebook.base_job import BaseJob


class JobSharing(BaseJob):
    """Adds `Job.share`, `Job.share_report` and `Job.unshare`."""

    def share(self, to: str, may: Level = "look") -> Shares:
        """Share the job with a hub user or ``@GROUP``, within the limits of their role.

        Args:
            to: The user or ``@GROUP`` to share with.
            may: The access level. ``look`` allows viewing runs, logs and reports. ``run`` also
                allows running, canceling and pausing the job. ``edit`` also allows changing its
                schedule, parameters and notifications, but not its file.
        """
        return share_item(self._server(), "job", self.id, to, may)

    def share_report(self, to: str) -> Shares:
        """Give a user or ``@GROUP`` access to `report_url` only."""
        return Shares([self._server().share("report", self.id, to)])

    def unshare(self, to: str = "") -> None:
        """Revoke access to the job and its report for a user, a group or everyone."""
        self._server().withdraw(["job", "report"], self.id, to)
