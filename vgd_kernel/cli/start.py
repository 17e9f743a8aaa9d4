"""The ``vgd`` program: answers ``--help`` at once, and imports `main` for anything else."""

import gc
import sys

from vgd_kernel.cli.overview import indexed_overview


def start() -> int:
    if sys.argv[1:] in (["--help"], ["-h"], ["help"]) and (text := indexed_overview()):
        print(text, end="")
        return 0
    gc.disable()  # importing creates many objects and no garbage
    from vgd_kernel.cli.main import main

    gc.freeze()
    gc.enable()
    return main()
