"""The ``%vgd`` commands that handle both the notebook's flows and deployments.

``%vgd deploy cleaning`` accepts a flow's name as well as a file, and returns the deployment.
``ps``, ``logs`` and ``stop`` also cover the runs in this kernel.
"""

import argparse
from typing import Any

from vgd_kernel.cli import remote
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.commands import Commands
from vgd_kernel.notebook.server import connect


class DeploymentCommands(Commands):
    """Replaces ``deploy``, ``ps``, ``logs`` and ``stop`` in a cell."""

    WITH_SPACE = ("deploy",)

    def _deploy(self, arguments: argparse.Namespace) -> Any:
        from vgd_kernel.cli.options import read_pair, read_pairs
        from vgd_kernel.cli.sandbox import grants_of
        from vgd_kernel.features.deployments.cli.group import read_device_values
        from vgd_kernel.features.deployments.cli.rollout import plan_of, runs_on_group

        if arguments.bring:
            raise FlowError("--bring needs a flow file. Run `vgd deploy` in a terminal.")
        flow = self._flow(arguments.file)
        name = arguments.name or flow.name
        return flow.deploy(
            arguments.name,
            on=read_pairs(arguments.on) or None,
            replicas=arguments.replicas,
            each=arguments.each,
            environment=dict(map(read_pair, arguments.env)) or None,
            device_environment=read_device_values(arguments.device_env),
            device_secrets=read_device_values(arguments.device_secrets),
            rollout=plan_of(arguments, lambda: runs_on_group(connect(space=arguments.space), name)),
            bring_packages=arguments.bring_packages or None,
            when_alone=arguments.when_alone,
            sandbox=arguments.sandbox,
            public=arguments.public,
            grants=grants_of(arguments) or None,
            strict=arguments.strict,
            kind=arguments.kind,
            confirm=arguments.confirm,
            space=arguments.space,
            **({} if arguments.wait is None else {"wait_s": arguments.wait}),
        )

    def _ps(self, arguments: argparse.Namespace) -> None:
        """List what runs here, then the deployments."""
        running = {name: flow.live for name, flow in self.flows().items() if flow.live is not None}
        if running and not arguments.workers:
            rows = [{"flow": name, "here": repr(run)} for name, run in running.items()]
            remote.print_rows(rows, ("flow", "here"), as_json=False)
        options = ["--workers"] if arguments.workers else []
        self._call(["ps", *options])

    def _logs(self, arguments: argparse.Namespace) -> None:
        """Print the log of a run in this kernel, else of a deployment."""
        flow = self.flows().get(arguments.name)
        if flow is None or flow.live is None:
            options = [f"--{name}" for name in ("follow", "messages") if getattr(arguments, name)]
            self._call(["logs", arguments.name, *options])
            return
        for line in flow.live.messages() if arguments.messages else flow.live.logs():
            print(line)  # noqa: T201 - as on the command line

    def _stop(self, arguments: argparse.Namespace) -> None:
        flow = self.flows().get(arguments.name)
        if flow is None or flow.live is None:
            options = ["--remove"] if arguments.remove else []
            self._call(["stop", arguments.name, *options])
            return
        flow.stop()
        print(f"{arguments.name}: stopped in this kernel")  # noqa: T201 - likewise
