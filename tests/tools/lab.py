"""JupyterLab, started with 2 s less of work: ``python tests/tools/lab.py ARGUMENTS``.

jsonschema would compile a grammar of internet addresses, for a check that Jupyter has no use for.

The lock file installs real-time collaboration for its tests. It is off, as with the extra
``guide``, unless the variable ``RTC`` is 1.
"""

import gc
import os
import sys
from pathlib import Path


def configure_collaboration() -> None:
    """Put the settings that turn collaboration off before all others, unless it is requested."""
    choice = os.environ.get("RTC") or "0"
    if choice not in ("0", "1"):
        sys.exit(f"RTC={choice} is neither 0 nor 1. For real-time collaboration: make lab RTC=1")
    if choice == "0":
        settings = Path(__file__).resolve().with_name("without_rtc")
        folders = str(settings), os.environ.get("JUPYTER_CONFIG_PATH")
        os.environ["JUPYTER_CONFIG_PATH"] = os.pathsep.join(filter(None, folders))


def main() -> None:
    """Be ``jupyter lab``."""
    configure_collaboration()
    gc.set_threshold(50_000)  # imports make little garbage
    sys.modules["rfc3987_syntax"] = None  # type: ignore[assignment]  # "not to be imported"
    from jupyterlab.labapp import main as lab

    lab()


if __name__ == "__main__":
    main()
