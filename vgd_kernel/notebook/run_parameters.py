"""The values that `Flow.run` gives a flow's parameters for one run.

Most flows have no parameters, and a script starts sooner without the modules that handle them.
"""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.model import FlowDocument
from vgd_kernel.settings import whole_environment


class RunParameters:
    """Values that replace the defaults in a run's own copy of the flow."""

    def __init__(self, values: Mapping[str, Any]) -> None:
        self._values = values

    @classmethod
    def checked(cls, flow: FlowDocument, values: Mapping[str, Any], name: str) -> RunParameters:
        """Convert values to the types of the flow's parameters, or raise `FlowError`."""
        if not values:
            return DEFAULTS
        from vgd_kernel.model.document.tab_parameters import checked_values

        return cls(checked_values(flow, values, of=f'The flow "{name}"' if name else "The flow"))

    def applied(self, flow: FlowDocument) -> FlowDocument:
        if not self._values:
            return flow
        from vgd_kernel.model.document.tab_parameters import with_values

        configured = FlowDocument(with_values(flow.entries(), self._values))
        configured._label_types = flow._label_types
        return configured

    def overrides_defaults(self, flow: FlowDocument) -> bool:
        if not self._values:
            return False
        from vgd_kernel.model.document.tab_parameters import overrides_defaults

        return overrides_defaults(flow, self._values)

    def warnings(self, flow: FlowDocument) -> list[str]:
        """Warn of each environment variable that a parameter's default hides."""
        if not any(entry.get("env") for entry in flow):
            return []
        from vgd_kernel.model.document.tab_parameters import hidden_variable_warnings

        remedy = "pass parameters= to flow.run()"
        return hidden_variable_warnings(flow, self._values, whole_environment(), remedy)


DEFAULTS = RunParameters({})
