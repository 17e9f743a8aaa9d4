"""The history of a job's runs, as methods of `Job`."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.history.notebook.run_history import RunHistory
from vgd_kernel.features.history.rows import items_of_loop, last_run
from vgd_kernel.features.jobs.cli.progress import watch_run
from vgd_kernel.features.jobs.notebook.base_job import BaseJob, show_warnings
from vgd_kernel.features.jobs.notebook.job_runs import ShownRun
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.items import MAX_ITEMS, chosen_items
from vgd_kernel.toolkit.units.times import Duration, to_seconds

if TYPE_CHECKING:
    import pandas as pd


class JobHistory(BaseJob):
    """Adds these methods to `Job`."""

    def history(self, run: str = "", *, flow: str | int = "") -> RunHistory:
        """Return what each node did in a run.

        Args:
            run: The run ID. Defaults to the latest run.
            flow: If a notebook ran several flows, the name of one, or its number from 1. The
                default is the last one that failed, or else the last one. The steps that
                ``record_pandas`` keeps are named ``"pandas"``, and precede flows that succeeded.

        Raises:
            FlowError: There is no such run or flow.
            ServerError: The run has no history.
        """
        server = self._server()
        run = run or last_run(server.runs(self.id))
        read, entry = partial(server.run_history, self.id, run), "latest"
        if flow:
            entries = read()["entries"]
            ids = [each["id"] for each in entries if str(flow) in (each["id"], each["name"])]
            if not ids:
                known = ", ".join(f"{each['name']} ({each['id']})" for each in entries) or "none"
                raise FlowError(f"The run has no flow {flow!r}. It has: {known}.")
            entry = ids[-1]
        return RunHistory(run, entry, read)

    def retry(
        self, run: str = "", *, node: str = "", wait: bool = True, timeout_s: Duration = 300.0
    ) -> dict[str, Any]:
        """Retry a failed run from the point of failure with the current flow; return the new run.

        Nodes that had finished do not run again. If the retry may overwrite the files of a newer
        run, a warning is issued before it starts.

        An edited module of the flow's folder counts as a change of the nodes that import it. If the
        failed node or a later one imports it too, earlier nodes do not run again.

        A run cannot be retried if its process was killed, if the job's watermark has changed since,
        or if the input or state that it needs was too large or contains a secret.

        Args:
            run: The run ID. Defaults to the latest failed run.
            node: The node that failed, as a check. All failed nodes are retried together.
            wait: Wait for the new run to finish before returning.
            timeout_s: The timeout in seconds.

        Raises:
            ServerError: The run cannot be retried. The message gives the reason.
        """
        server = self._server()
        run = run or last_run(server.runs(self.id), "failed")
        show_warnings({"warnings": server.retry_warnings(self.id, run=run)})
        started = server.retry_run(self.id, run, node=node)
        if wait:
            started |= watch_run(server, self.id, started["id"], timeout_s=to_seconds(timeout_s))
        return ShownRun(started)

    def items(self, run: str = "", *, node: str = "") -> pd.DataFrame:
        """Return a row for each finished item of a run's loop, with its number as the index.

        Args:
            run: The run ID. Defaults to the latest run.
            node: The ID of the *for each* node, if several have run.

        Raises:
            FlowError: No loop has run, or it is not clear which one is meant.
        """
        import pandas as pd

        server = self._server()
        items = items_of_loop(
            server.run_items(self.id, run or last_run(server.runs(self.id))), node
        )
        return pd.DataFrame(list(items.values()), index=list(items))

    def repeat_items(
        self,
        numbers: int | Iterable[int],
        run: str = "",
        *,
        node: str = "",
        wait: bool = True,
        timeout_s: Duration = 300.0,
    ) -> dict[str, Any]:
        """Resume a run with chosen items of a loop, and return the new run.

        The other items keep their results. The steps outside the loop run again.

        Args:
            numbers: Those of their rows in `items`, from 0.
            run: The run ID. Defaults to the latest run.
            node: The *for each* node, if several have run.
            wait: Wait for the new run to finish before returning.
            timeout_s: The timeout in seconds.

        Raises:
            FlowError: A number is invalid.
            ServerError: The run has no such items.
        """
        server, chosen = self._server(), chosen_items(node, numbers, MAX_ITEMS)
        run = run or last_run(server.runs(self.id))
        show_warnings({"warnings": server.retry_warnings(self.id, run=run)})
        started = server.repeat_items(self.id, run, list(chosen.numbers), node=node)
        if wait:
            started |= watch_run(server, self.id, started["id"], timeout_s=to_seconds(timeout_s))
        return ShownRun(started)
