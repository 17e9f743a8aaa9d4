"""Say what is missing on this machine before anything is set up."""

import importlib.util
import re
import shutil
import subprocess
import sys


def missing() -> list[str]:
    """Return a line for each thing that is missing, with what to do."""
    found = []
    if sys.version_info < (3, 14):
        version = ".".join(map(str, sys.version_info[:3]))
        found.append(f"Python {version} is too old. Install 3.14, or run: make PYTHON=python3.14")
    if importlib.util.find_spec("ensurepip") is None:
        found.append("Python's venv module is missing. Run: apt-get install python3-venv")
    node = shutil.which("node")
    text = (
        subprocess.run([node, "--version"], capture_output=True, text=True).stdout if node else ""
    )
    if not is_supported_node(text) or shutil.which("npm") is None:
        seen = text.strip() or "no Node.js"
        found.append(f"Node.js 26 or newer with npm is required (found {seen}). Install both.")
    return found


def is_supported_node(version: str) -> bool:
    """Return whether the build tools run on it. On others, npm silently skips their binaries."""
    numbers = tuple(int(number) for number in re.findall(r"\d+", version))
    return numbers >= (26,)


if __name__ == "__main__":
    lines = missing()
    for line in lines:
        print(f"visualgriddev: {line}", file=sys.stderr)
    sys.exit(1 if lines else 0)
