"""The kernel of the kernelspec ``vgd``: IPython with this package's names and magics loaded."""

from importlib import import_module
from typing import Any

from ipykernel.ipkernel import IPythonKernel
from ipykernel.kernelapp import IPKernelApp

import vgd_kernel
from vgd_kernel.system.patches import defer_iri_grammar


class VgdKernel(IPythonKernel):
    """IPython's kernel, with VisualGridDev's name and banner."""

    implementation = "vgd"
    implementation_version = vgd_kernel.__version__
    banner = (
        f"VisualGridDev {vgd_kernel.__version__}: vgd (the package), %vgd and %%flow are loaded."
    )


class VgdKernelApp(IPKernelApp):
    """Starts the kernel with the extension loaded before the first cell."""

    name = "vgd-kernel"

    def initialize(self, argv: Any = None) -> None:
        self.extra_extensions: list[str] = [*self.extra_extensions, "vgd_kernel"]
        super().initialize(argv)


def launch() -> None:
    defer_iri_grammar()  # or the first figure, which nbformat validates, would wait for it
    import_module("jsonschema")  # now, so that user code never sees the stub
    VgdKernelApp.launch_instance(kernel_class=VgdKernel)
