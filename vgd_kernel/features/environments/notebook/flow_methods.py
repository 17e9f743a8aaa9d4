"""The `Flow` method that installs a flow's packages."""

from pathlib import Path

from vgd_kernel.notebook.base_flow import BaseFlow


class FlowPackages(BaseFlow):
    """Adds `Flow.install_packages`."""

    def install_packages(self, *, upgrade: bool = False) -> dict[str, str]:
        """Install the packages of ``flow.python_environment(...)``, and return their versions.

        Runs and jobs on this machine can use them from now on. The kernel's packages do not change.

        Args:
            upgrade: Lock the newest allowed versions instead of keeping the locked ones.

        Raises:
            FlowError: The packages cannot be locked or installed.
        """
        from vgd_kernel.features.environments.cache import Cache
        from vgd_kernel.features.environments.local import LocalEnvironments
        from vgd_kernel.notebook.loop import engine_loop
        from vgd_kernel.settings import read_settings

        self.settle()
        local = LocalEnvironments(Cache.of(read_settings(Path.cwd())))
        work = local.install(self.entries(), print, upgrade=upgrade)
        return engine_loop().wait(work, timeout_s=None)
