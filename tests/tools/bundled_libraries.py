"""Prints the libraries that we bundle and Node-RED uses too, with Node-RED's versions."""

import json
from pathlib import Path

ROOT = Path(__file__).parents[2]
RUNTIME = ROOT / "vgd_kernel/features/community/runtime"
SHARED = ("js-yaml", "moment", "moment-timezone", "sax")
"""Node-RED has its own copy of JSONata, in `@node-red/util`; package.json names that version."""


def locked_versions(folder):
    packages = json.loads((folder / "package-lock.json").read_text("utf-8"))["packages"]
    return {name: packages[f"node_modules/{name}"]["version"] for name in SHARED}


if __name__ == "__main__":
    print(*(f"{name}@{version}" for name, version in locked_versions(RUNTIME).items()))
