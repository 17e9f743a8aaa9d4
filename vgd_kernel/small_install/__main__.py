"""Runs the installer from the wheel or the source tree that contains this folder."""

import sys
from pathlib import Path

if __name__ == "__main__":
    if sys.version_info < (3, 14):  # noqa: UP036 - pip has not checked it yet
        sys.exit("VisualGridDev requires Python 3.14 or newer. Run this command with that Python.")
    source = Path(__file__).resolve().parents[2]
    sys.path[0] = str(source)

    from vgd_kernel.small_install.command import main

    sys.exit(main(source))
