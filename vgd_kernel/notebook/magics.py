"""The magics of the kernel, ``%vgd`` and ``%%flow``, and what it completes."""

from __future__ import annotations

from typing import Any

from vgd_kernel.feature import extended
from vgd_kernel.notebook import completion


def register(shell: Any) -> None:
    """Register the magics with an IPython shell."""
    commands: list[Any] = []

    def vgd(line: str) -> Any:
        """Run a command of VisualGridDev: ``%vgd run cleaning``, ``%vgd ps``, ``%vgd --help``."""
        if not commands:
            from vgd_kernel.notebook.commands import Commands

            commands.append(extended(Commands, "notebook.commands")(shell.user_ns))
        return commands[0](line)

    def flow(line: str, cell: str) -> Any:
        """Make a flow of the functions of this cell, wired by their names: ``%%flow NAME``.

        ``%%flow NAME FILE`` then gives it the nodes of a flow file: what was drawn on its canvas.
        """
        from vgd_kernel.notebook.cell_flow import flow_of_cell
        from vgd_kernel.notebook.flow import Flow

        name, _, file = line.strip().partition(" ")
        made = flow_of_cell(Flow(name), cell, shell.user_ns)
        if file:
            made.replace(Flow.load(file.strip()))
        shell.push({made.name: made})
        return made

    shell.register_magic_function(vgd, "line", "vgd")
    shell.register_magic_function(flow, "cell", "flow")
    completion.register(shell)


__all__ = ("register",)
