"""A registry on loopback, and the real npm configured with it."""

from functools import partial

import pytest
from npm_registry import NpmRegistry

from vgd_kernel.features.community.palette.npm import find_npm
from vgd_kernel.settings import process_environment

MARK = "node -e \"require('fs').writeFileSync('ran', '')\""


@pytest.fixture(scope="package")
def registry():
    registry = NpmRegistry()
    registry.publish("padding", scripts={"postinstall": MARK})
    registry.publish("peer")
    registry.publish("library")
    registry.publish("@plant/shout", "1.0.0", node="shout")
    registry.publish(
        "@plant/shout",
        "2.0.0",
        node="shout",
        files={"resources/help.js": "1"},
        description="Capital letters.",
        engines={"node": ">=18"},
        dependencies={"padding": "1"},
        peerDependencies={"peer": "1"},
    )
    registry.publish("node-red-slow", node="slow")
    registry.publish(
        "node-red-failing", node="failing", scripts={"install": "echo no tool; exit 3"}
    )
    yield registry
    registry.close()


@pytest.fixture(scope="package")
def npm(registry, tmp_path_factory):
    variables = registry.variables(tmp_path_factory.mktemp("npm"))
    return partial(find_npm, "", {**process_environment(), **variables})
