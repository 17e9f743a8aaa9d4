"""``python -m vgd_kernel``: the Jupyter kernel, as the kernelspec starts it."""

import sys
from pathlib import Path

if sys.path[0] == "" or Path(sys.path[0]) == Path.cwd():
    # A local calendar.py must not shadow the standard library. IPython restores the path later.
    del sys.path[0]

from vgd_kernel.notebook.kernel import launch

launch()
