"""Runs jupyter-scheduler's jobs with this package's runner (the extra ``scheduler``)."""

from typing import Any

from traitlets.config import Config

from vgd_kernel.system.patches import defer_iri_grammar

defer_iri_grammar()  # the process of each job imports this package, then nbformat

CLASSES = {
    "SchedulerApp": {
        "environment_manager_class": f"{__name__}.environments.VGDEnvironments",
    },
    "Scheduler": {
        "execution_manager_class": f"{__name__}.execution.VGDExecution",
    },
}
"""Configuration for jupyter-scheduler, as class names because it may not be installed."""


def take_over(serverapp: Any) -> None:
    """Make jupyter-scheduler, if it is enabled, use our runner; the user's configuration wins.

    Args:
        serverapp: The ``jupyter_server.serverapp.ServerApp``. Its extensions are linked in order of
            name, so jupyter-scheduler is linked before us, and loaded after all of them.
    """
    point = serverapp.extension_manager.extension_points.get("jupyter_scheduler")
    if point is None or point.app is None:
        return
    config = Config(CLASSES)
    config.merge(point.app.config)
    point.app.update_config(config)
