"""VisualGridDev: visual flows that live in Jupyter.

Importing this package is cheap and needs no Jupyter; the public names, including those that
features declare, are loaded when they are first used.
"""

import importlib
import sys
from typing import Any

_CORE_NAMES = {
    "Flow": "vgd_kernel.notebook.flow",
    "LiveRun": "vgd_kernel.notebook.live_run",
    "connect": "vgd_kernel.notebook.server",
    "expr": "vgd_kernel.toolkit.builder.messages",
    "msg": "vgd_kernel.toolkit.builder.messages",
    "node": "vgd_kernel.notebook.node_types",
}


def _public_names() -> dict[str, str]:
    """Return the module of each public name: those of the core, and those of all features."""
    from vgd_kernel.feature import PACKAGE, features

    modules = dict(_CORE_NAMES)
    for folder, feature in features().items():
        for module, name in (address.split(":") for address in feature.public):
            modules[name] = f"{PACKAGE}.{folder}.{module}"
    return modules


def __getattr__(name: str) -> Any:
    if name == "__version__":
        return importlib.import_module("importlib.metadata").version("visualgriddev")
    if name == "__all__":
        return tuple(sorted(_public_names()))
    module = _CORE_NAMES.get(name) or _public_names().get(name)
    if module is None:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from vgd_kernel.system.quick_exit import skip_final_collections
    from vgd_kernel.toolkit.python.garbage import importing

    skip_final_collections()
    with importing():
        return getattr(importlib.import_module(module), name)


def __dir__() -> list[str]:
    """List the public names too, although they are not loaded yet."""
    return [*globals(), *_public_names()]


def _keep_get_ipython() -> None:
    """Keep the built-in ``get_ipython`` between a kernel's cells, where IPython removes it.

    pandas looks for it once, when it is imported, and otherwise displays tables as in a terminal.
    Watching, the canvas and the threads of flows may all import pandas between cells.
    """
    shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
    if shell is not None and hasattr(shell, "kernel") and hasattr(shell, "builtin_trap"):
        shell.builtin_trap.add_builtin("get_ipython", shell.get_ipython)


_keep_get_ipython()


def load_ipython_extension(shell: Any) -> None:
    """Load the magics ``%vgd`` and ``%%flow``, and define ``vgd`` (``%load_ext vgd_kernel``)."""
    from vgd_kernel.notebook import document, magics

    _keep_get_ipython()  # the kernel ``vgd`` imports this package before it has a shell
    magics.register(shell)
    document.register(shell)
    shell.push({"vgd": sys.modules[__name__]})


def _jupyter_labextension_paths() -> list[dict[str, str]]:
    """Return the location of the built extension, for JupyterLab."""
    return [{"src": "labextension", "dest": "@visualgriddev/labextension"}]
