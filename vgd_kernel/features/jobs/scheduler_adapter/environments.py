"""Offers jupyter-scheduler one environment: the server's own, without conda."""

import sys

from jupyter_scheduler.environments import EnvironmentManager
from jupyter_scheduler.models import RuntimeEnvironment

FORMATS = {"ipynb": "Notebook", "html": "HTML", "json": "Results"}
"""Output formats, with their labels in the form."""


class VGDEnvironments(EnvironmentManager):  # type: ignore[misc]  # jupyter_scheduler has no types
    def list_environments(self) -> list[RuntimeEnvironment]:
        return [
            RuntimeEnvironment(
                name="vgd",
                label="VisualGridDev",
                description="Notebooks and flows, in this server's environment",
                file_extensions=["ipynb", "json"],
                output_formats=list(FORMATS),
                metadata={"path": sys.prefix},
            )
        ]

    def manage_environments_command(self) -> str:
        """Return the command by which environments are managed: there is none."""
        return ""

    def output_formats_mapping(self) -> dict[str, str]:
        return FORMATS
