"""The entry point of a ``vgd serve --processes`` child; its argument is the parent's socket."""

from __future__ import annotations

import asyncio
import logging
import socket
import sys
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.shutdown import exit_soon

if TYPE_CHECKING:
    from vgd_kernel.engine import RunOptions
    from vgd_kernel.model.registry import Registry


def _registry_and_options(setup: Mapping[str, Any]) -> tuple[Registry, RunOptions]:
    from vgd_kernel.engine import RunOptions
    from vgd_kernel.equipment import make_services
    from vgd_kernel.model.registry import installed
    from vgd_kernel.model.services import FlowLimits
    from vgd_kernel.settings import Settings, process_environment
    from vgd_kernel.toolkit.security.confinement import Policy
    from vgd_kernel.toolkit.security.module_rules import ModuleRules

    settings = Settings.model_validate(setup["settings"])
    limits = replace(settings.flows.limits(), module_folder=setup["folder"])
    policy = settings.sandbox.policy("deployments")
    services = {**make_services(settings), FlowLimits: limits, Policy: policy}
    services[ModuleRules] = ModuleRules(**setup["modules"])
    options = RunOptions(
        name=setup["name"],
        services=services,
        global_context=setup["globals"],
        environment=policy.visible(process_environment()),
    )
    return installed(), options


async def _serve(descriptor: int) -> None:
    from vgd_kernel.features.nodered.processes.child_runtime import LinkLog, Share
    from vgd_kernel.features.nodered.processes.link import Link
    from vgd_kernel.services.redacted_output import print_no_secrets

    print_no_secrets()
    link = Link()
    share = Share(link, _registry_and_options)
    logging.basicConfig(level=logging.INFO, format="%(message)s", handlers=[LinkLog(link)])
    end = socket.socket(fileno=descriptor)
    end.set_inheritable(False)
    await asyncio.get_running_loop().create_connection(lambda: link, sock=end)
    await link.closed
    exit_soon()  # the main process may have been killed, and its successor needs ports and files
    await share.stop()


if __name__ == "__main__":
    asyncio.run(_serve(int(sys.argv[1])))
