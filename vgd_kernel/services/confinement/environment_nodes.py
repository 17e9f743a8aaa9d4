"""Node handlers for flows with their own Python environment, which needs a separate process."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from vgd_kernel.model.python.code_analysis import python_paths
from vgd_kernel.model.python.environment import Installation
from vgd_kernel.model.runtime.folders import folder_of
from vgd_kernel.model.security.confinement import SandboxError
from vgd_kernel.model.security.redaction import redact
from vgd_kernel.services.confinement.confined_node import ConfinedNode
from vgd_kernel.services.confinement.objects import ColumnCodec, OuterCodec
from vgd_kernel.system.process import describe_exit


class ConfinedEnvironmentNode(ConfinedNode):
    """Runs the code in a sandbox that can read the flow's environment."""

    codec_class = ColumnCodec

    def _opening(self) -> dict[str, Any]:
        own = self._ctx.service(Installation)
        environment = {"packages": own.packages, "modules": own.modules, "names": list(own.names)}
        return {**super()._opening(), "environment": environment}


class TrustedEnvironmentNode(ConfinedEnvironmentNode):
    """Runs the code with the platform's permissions and without limits.

    Attributes:
        variables: The environment variables of its process.
    """

    codec_class, is_limited, loading = OuterCodec, False, "loading its code"
    variables: Mapping[str, str]

    def _opening(self) -> dict[str, Any]:
        opening, folder = super()._opening(), folder_of(self._ctx.service)
        path, environment = str(folder.path.absolute()), opening["environment"]
        environment.update(modules=environment["modules"] or path, folder=path)
        variables = dict(self.variables)
        if packages := environment["packages"]:  # for the programs that the code starts
            for name, first in (("PATH", f"{packages}/bin"), ("PYTHONPATH", packages)):
                variables[name] = os.pathsep.join(filter(None, (first, variables.get(name))))
        directory = folder.for_code(python_paths(self._code.source).paths).directory
        former = {str(old): list(kinds) for old, kinds in getattr(folder, "former", {}).items()}
        place = {"path": path, "directory": str(directory.absolute()), "former": former}
        return {**opening, "folder": path, "trusted": {**place, "variables": variables}}

    def _opened(self) -> None:
        self._is_marked = True  # it is not shown as sandboxed
        super()._opened()

    def _do_print(self, text: str) -> None:
        super()._do_print(text)
        with suppress(OSError, ValueError):  # a closed output must not end the node
            print(redact(text), flush=True)  # noqa: T201 - as in a node without an environment

    def _do_display(self, bundle: Mapping[str, Any]) -> None:
        self._ctx.display(dict(bundle))

    def _cause_of_death(self, code: int | None) -> SandboxError:
        how = "was lost" if code is None else describe_exit(code, explain_signal=True)
        return SandboxError(f"The node's process {how}. A new one takes over.", "crash")
