"""Adds `Flow.set_history`, which configures a flow's run history."""

from vgd_kernel.model.document.history_limits import read_limits
from vgd_kernel.notebook.base_flow import BaseFlow


class FlowHistory(BaseFlow):
    """Adds this method to `Flow`."""

    def set_history(
        self, enabled: bool = True, *, runs: int | None = None, max_mb: float | None = None
    ) -> None:
        """Configure the run history for this flow's jobs and deployments; saved with the flow.

        Args:
            enabled: Set to False to turn off recording.
            runs: The number of failed runs or messages to keep, and separately of other ones.
                Defaults to 100.
            max_mb: The limit on complete data stored for retries, per run or per deployment.
                Defaults to 100 MB.

        Raises:
            FlowError: A value is out of range.
        """
        values = {"enabled": enabled, "runs": runs, "max_mb": max_mb}
        setting = {name: value for name, value in values.items() if value is not None}
        read_limits(setting)
        self.settle()
        for id in [entry["id"] for entry in self if entry["type"] == "tab"] or [self._tab()]:
            self.update(id, {"vgd": {**self.entry(id).get("vgd", {}), "history": setting}})
