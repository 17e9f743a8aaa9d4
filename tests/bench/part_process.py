"""Runs a part in a process of its own.

That keeps its imports, settings and child processes out of the next part's figures, and lets the
run continue after a crash.
"""

from __future__ import annotations

import importlib
import json
import subprocess
import sys
import tempfile
from dataclasses import asdict
from pathlib import Path

from figures import Measure, Row
from wording import line


def measure(part: Measure, repetitions: int, *, quick: bool) -> list[Row] | None:
    """Return the rows of a part, or None if it ended with an error, which it has printed."""
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as folder:
        output = Path(folder, "rows.json")
        request = {
            "path": sys.path,
            "module": part.__module__,
            "function": part.__name__,
            "repetitions": repetitions,
            "quick": quick,
        }
        # Unlike subprocess.run, this lets the part stop its servers after Ctrl+C.
        with subprocess.Popen([sys.executable, __file__, json.dumps(request), output]) as process:
            if process.wait():
                return None
        return [Row(**fields) for fields in json.loads(output.read_text("utf-8"))]


def main() -> None:
    request, output = json.loads(sys.argv[1]), Path(sys.argv[2])
    sys.path[:] = request["path"]
    part = getattr(importlib.import_module(request["module"]), request["function"])
    rows = []
    for row in part(request["repetitions"], quick=request["quick"]):
        print(f"  {line(row)}", flush=True)
        rows.append(asdict(row))
    output.write_text(json.dumps(rows, default=float), "utf-8")  # NumPy's numbers are not JSON


if __name__ == "__main__":
    main()
