"""The history of a deployment's messages, as methods of `Deployment`."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from vgd_kernel.features.deployments.notebook.base_deployment import BaseDeployment
from vgd_kernel.features.history.notebook.run_history import RunHistory
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    import pandas as pd

_COLUMNS = ("id", "state", "started", "revision", "failed_name", "error")


class DeploymentHistory(BaseDeployment):
    """Adds these methods to `Deployment`."""

    def recorded_messages(self) -> pd.DataFrame:
        """Return the failed messages and a sample of the others, newest first."""
        import pandas as pd

        entries = self._server().message_history(self.name)["entries"]
        table = pd.DataFrame(entries, columns=list(_COLUMNS))
        table["started"] = pd.to_datetime(table["started"], unit="s", utc=True)
        return table.rename(columns={"failed_name": "failed_node"})

    def message_history(self, message: str = "") -> RunHistory:
        """Return what each node did with a message.

        Args:
            message: An ID from `recorded_messages`. The default is the newest message that failed,
                or else the newest one.

        Raises:
            FlowError: No message was recorded.
        """
        read = partial(self._server().message_history, self.name)
        if not message:
            answer = read()
            entries = sorted(answer["entries"], key=lambda entry: entry["state"] != "failed")
            if not entries:
                raise FlowError(answer["reason"])
            message = entries[0]["id"]
        return RunHistory(message, message, read)
