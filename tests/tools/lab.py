"""JupyterLab, started with 2 s less of work: ``python tests/tools/lab.py ARGUMENTS``.

jsonschema would compile a grammar of internet addresses, for a check that Jupyter has no use for.
"""

import gc
import sys
import threading


def main() -> None:
    """Be ``jupyter lab``."""
    gc.set_threshold(50_000)  # imports make little garbage
    sys.modules["rfc3987_syntax"] = None  # type: ignore[assignment]  # "not to be imported"
    from jupyterlab.labapp import main as lab

    lab()
    # AnyIO ends its threads with the task that began them, which does not end once a document was
    # edited together: https://github.com/jupyterlab/jupyter-collaboration/issues/161
    for thread in threading.enumerate():
        if thread.name == "AnyIO worker thread":
            thread.stop()  # type: ignore[attr-defined]


if __name__ == "__main__":
    main()
