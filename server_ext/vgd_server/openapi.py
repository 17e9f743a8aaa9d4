"""The OpenAPI document of the REST API; ``python -m vgd_server.openapi`` prints it as JSON.

A feature's ``openapi.yaml`` adds ``paths`` and ``components`` to the core's. It may refer to the
components of the core and of the features that it requires.
"""

import json
import sys
from importlib.resources import files
from typing import Any

import yaml

from vgd_kernel.feature import PACKAGE, FeatureError, features


def document() -> dict[str, Any]:
    """Return the description of the routes of the core and of all features.

    Raises:
        FeatureError: Two files define the same path or component.
    """
    core: dict[str, Any] = {}
    sections: dict[str, dict[str, Any]] = {}
    origins: dict[tuple[str, str], object] = {}
    for package in ("vgd_server", *(f"{PACKAGE}.{name}" for name in sorted(features()))):
        file = files(package) / "openapi.yaml"
        if not file.is_file():
            continue
        loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
        part = yaml.load(file.read_text("utf-8"), loader) or {}  # noqa: S506 - both are safe
        core = core or part
        for section, items in {
            "paths": part.get("paths", {}),
            **part.get("components", {}),
        }.items():
            for name in items:
                if (first := origins.setdefault((section, name), file)) != file:
                    raise FeatureError(
                        f'"{name}" is defined in the {section} of both {first} and {file}. Rename '
                        "or remove one of them."
                    )
            sections.setdefault(section, {}).update(items)
    return core | {"paths": sections.pop("paths"), "components": sections}


if __name__ == "__main__":
    sys.stdout.write(json.dumps(document(), indent=2) + "\n")
