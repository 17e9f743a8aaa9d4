"""Entry point of the subprocess that runs queries; it imports only polars, to start quickly.

Each line of its input is a JSON list of files with serialized queries. It runs them in one pass,
and answers with a line: null, or the text of the error. It exits when its input is closed.
"""

import contextlib
import gc
import json
import os
import sys
import threading
from pathlib import Path
from queue import SimpleQueue


def main() -> None:
    with contextlib.suppress(OSError):  # if Linux has to kill a process, let it be this one
        Path("/proc/self/oom_score_adj").write_text("1000", "ascii", newline="\n")
    sys.path[:] = json.loads(sys.argv[1])
    requests: SimpleQueue[str] = SimpleQueue()
    threading.Thread(target=_listen, args=(requests,), daemon=True).start()
    gc.disable()  # the import creates many objects and no garbage
    import polars as pl

    gc.freeze()
    gc.enable()
    while True:
        paths, failure = json.loads(requests.get()), None
        try:
            pl.collect_all([pl.LazyFrame.deserialize(path) for path in paths], engine="streaming")
        except (Exception, pl.exceptions.PanicException) as error:  # noqa: BLE001 - it is reported
            failure = f"{type(error).__name__}: {error}"
        os.write(1, json.dumps(failure and failure[:500]).encode() + b"\n")


def _listen(requests: SimpleQueue[str]) -> None:
    for line in sys.stdin:
        requests.put(line)
    os._exit(0)


if __name__ == "__main__":
    main()
