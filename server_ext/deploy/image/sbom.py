"""``sbom.py ROOT SITE_PACKAGES PACKAGE_LOCK``: prints an image's SBOM in CycloneDX 1.6.

It lists the Debian and Python packages, and the npm packages that the wheel may have bundled. A
scanner would miss the latter, because no manifest inside the image names them.
"""

import json
import re
import sys
from collections.abc import Iterator
from email import message_from_string
from importlib.metadata import distributions
from pathlib import Path
from typing import Any
from urllib.parse import quote

Component = dict[str, Any]

SANDBOX_LIBRARIES = (
    "acorn", "assert", "events", "js-yaml", "jsonata", "moment", "moment-timezone",
    "node-inspect-extracted", "path-unified", "readable-stream", "sax", "sucrase", "whatwg-url",
)  # fmt: skip
"""The packages that ``labextension/libraries`` bundles for V8. They are dev dependencies."""


def component(kind: str, name: str, version: str, licence: str = "", query: str = "") -> Component:
    """Return one package, named by its package URL."""
    purl = f"pkg:{kind}/{quote(name)}@{quote(version)}{query}"
    licences = {"licenses": [{"license": {"name": licence}}]} if licence else {}
    return {"type": "library", "name": name, "version": version, "purl": purl, **licences}


def debian_packages(root: Path) -> Iterator[Component]:
    """Yield the Debian packages that are installed in a root file system."""
    release = (root / "etc/debian_version").read_text("utf-8").strip()
    for stanza in (root / "var/lib/dpkg/status").read_text("utf-8").strip().split("\n\n"):
        fields = message_from_string(stanza)
        query = f"?arch={fields['Architecture']}&distro=debian-{quote(release, safe='')}"
        yield component("deb/debian", fields["Package"], fields["Version"], query=query)


def python_packages(folder: str) -> Iterator[Component]:
    for package in distributions(path=[folder]):
        fields = package.metadata
        licence = fields.get("License-Expression") or fields.get("License") or ""
        name = re.sub(r"[-_.]+", "-", package.name).lower()
        yield component("pypi", name, package.version, "" if "\n" in licence else licence)


def npm_packages(lock: Path) -> Iterator[Component]:
    """Yield the transitive dependencies of the front end and the sandbox."""
    entries = json.loads(lock.read_text("utf-8"))["packages"]
    paths = {path for path, entry in entries.items() if path and not entry.get("dev")}
    waiting = [f"node_modules/{name}" for name in SANDBOX_LIBRARIES]
    while waiting:
        path = waiting.pop()
        if path not in paths:
            paths.add(path)
            waiting += (_resolve(n, path, entries) for n in entries[path].get("dependencies", ()))
    for path in paths:
        entry = entries[path]
        name = entry.get("name") or path.rpartition("node_modules/")[2]
        yield component("npm", name, entry["version"], entry.get("license", ""))


def _resolve(name: str, importer: str, entries: dict[str, Any]) -> str:
    """Return where Node.js finds a package: the nearest ``node_modules`` that has it."""
    while importer and f"{importer}/node_modules/{name}" not in entries:
        importer = importer.rpartition("node_modules/")[0].rstrip("/")
    return f"{importer}/node_modules/{name}".lstrip("/")


def bill(root: str, site_packages: str, lock: str) -> dict[str, Any]:
    """Return the SBOM. It has no timestamp or serial number, so it is reproducible."""
    packages = (
        *debian_packages(Path(root)), *python_packages(site_packages), *npm_packages(Path(lock)),
    )  # fmt: skip
    by_purl = {package["purl"]: package for package in packages}
    version = next(each["version"] for each in packages if each["name"] == "visualgriddev")
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {
            "component": {"type": "container", "name": "visualgriddev", "version": version}
        },
        "components": [by_purl[purl] for purl in sorted(by_purl)],
    }


if __name__ == "__main__":
    json.dump(bill(*sys.argv[1:]), sys.stdout, indent=1)
