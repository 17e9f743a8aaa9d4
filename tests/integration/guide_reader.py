"""Somebody who follows the guide of a hub: its commands, typed into a shell as they stand there."""

from __future__ import annotations

import contextlib
import json
import os
import re
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

import psutil
from hub_driver import ROOT

GUIDES = (
    "5_administration/1_hub.ipynb",
    "5_administration/2_sharing.ipynb",
    "5_administration/3_go_live.ipynb",
)


def commands_by_heading() -> dict[str, str]:
    """Return the blocks of shell commands of the guide, by the heading that they stand under."""
    cells = [c for g in GUIDES for c in json.loads((ROOT / "notebooks" / g).read_bytes())["cells"]]
    text = "\n".join("".join(c["source"]) for c in cells if c["cell_type"] == "markdown")
    sections = re.findall(r"^##+ ([^\n]+)\n(.*?)(?=^##+ |\Z)", text, re.M | re.S)
    blocks = {name: re.findall(r"^```sh\n(.*?)^```", body, re.M | re.S) for name, body in sections}
    return {name: "".join(each) for name, each in blocks.items() if each}


class Reader:
    """A shell that stays in the folder where its last command left it.

    Attributes:
        folder: That folder.
        unread: The headings whose commands it has not run.
    """

    def __init__(self, home: Path, own_words: Mapping[str, str]) -> None:
        """Take a home, and what a reader types in place of the guide's addresses and ports."""
        self._home = self.folder = home
        self._own_words = own_words
        self._commands = commands_by_heading()
        self.unread = set(self._commands)
        programs = [Path(sys.executable).parent, ROOT / "node_modules/.bin", os.environ["PATH"]]
        folders = ("XDG_", "JUPYTER_RUNTIME_DIR")
        self._variables = {
            **{name: value for name, value in os.environ.items() if not name.startswith(folders)},
            "HOME": str(home),
            "PATH": os.pathsep.join(map(str, programs)),
        }

    def follow(self, heading: str, **variables: str) -> str:
        """Run the commands under a heading, and return what they printed."""
        self.unread.discard(heading)
        commands = self._commands[heading]
        for theirs, own in self._own_words.items():
            commands = commands.replace(theirs, own)
        return self.type(commands, **variables)

    def type(self, commands: str, **variables: str) -> str:
        """Run commands, each of which must succeed."""
        done = subprocess.run(
            ["bash", "-euc", f"{commands}\npwd"], cwd=self.folder, env=self._variables | variables,
            stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
        )  # fmt: skip
        assert done.returncode == 0, f"{commands}\n{done.stdout}{done.stderr}"
        *printed, folder = done.stdout.splitlines()
        self.folder = Path(folder)
        return "\n".join(printed)

    def processes(self) -> list[psutil.Process]:
        """Return what its commands have left running: all that works below its home."""
        return [
            each
            for each in psutil.process_iter(["cwd"])
            if each.info["cwd"] and Path(each.info["cwd"]).is_relative_to(self._home)
        ]

    def close(self) -> None:
        """End these."""
        for process in self.processes():
            with contextlib.suppress(psutil.NoSuchProcess):
                process.kill()


__all__ = ("Reader", "commands_by_heading")
