"""Registers the ``%vgd`` and ``%%flow`` magics and tab completion with IPython."""

from typing import Any

from vgd_kernel.feature import extended
from vgd_kernel.notebook import completion


def register(shell: Any) -> None:
    commands: list[Any] = []

    def vgd(line: str) -> Any:
        """Run a VisualGridDev command: ``%vgd run cleaning``, ``%vgd ps``, ``%vgd --help``."""
        if not commands:
            from vgd_kernel.notebook.commands import Commands

            commands.append(extended(Commands, "notebook.commands")(shell.user_ns))
        return commands[0](line)

    def flow(line: str, cell: str) -> Any:
        """Build a flow from the functions in this cell, wired by name: ``%%flow NAME``.

        ``%%flow NAME FILE`` then replaces its nodes with those of a flow file edited on a canvas.
        """
        from vgd_kernel.notebook.cell_flow import flow_of_cell
        from vgd_kernel.notebook.flow import Flow

        name, _, file = line.strip().partition(" ")
        new_flow = flow_of_cell(Flow(name), cell, shell.user_ns)
        if file:
            new_flow.replace(Flow.load(file.strip()))
        shell.push({new_flow.name: new_flow})
        return new_flow

    shell.register_magic_function(vgd, "line", "vgd")
    shell.register_magic_function(flow, "cell", "flow")
    completion.register(shell)
