"""Client methods for run history."""

from vgd_kernel.services.base_client import BaseClient, Json, url_path

READING_S = 60.0
"""Extra timeout for a response with a large table."""


class HistoryCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def run_history(self, job: str, run: str, *path: str, **query: str) -> Json:
        """Return the stored flows of a run; with a path, one of them or a view of it.

        ``run_history(job, run, "latest", "pins", node="clean")`` is one view. The REST API's
        reference describes them all.
        """
        address = url_path("jobs", job, "runs", run, "history", *path)
        return self._call("GET", address, params=query, wait_s=READING_S)

    def message_history(self, name: str, *path: str, **query: str) -> Json:
        """Return the stored messages of a deployment; with a path, one of them or a view of it."""
        address = url_path("deployments", name, "recordings", *path)
        return self._call("GET", address, params=query, wait_s=READING_S)

    def retry_run(self, job: str, run: str, *, node: str = "") -> Json:
        """Retry a failed run from the point of failure, and return the new run."""
        address = url_path("jobs", job, "runs", run, "retry")
        return self._call("POST", address, json={"node": node}, wait_s=READING_S)

    def run_items(self, job: str, run: str) -> Json:
        """Return the finished items of a run's loops, by the ID of each *for each* node."""
        address = url_path("jobs", job, "runs", run, "items")
        return dict(self._call("GET", address, wait_s=READING_S)["loops"])

    def repeat_items(self, job: str, run: str, numbers: list[int], *, node: str = "") -> Json:
        """Resume a run with chosen items of a loop, and return the new run."""
        address = url_path("jobs", job, "runs", run, "items", "repeat")
        return self._call(
            "POST", address, json={"numbers": numbers, "node": node}, wait_s=READING_S
        )
