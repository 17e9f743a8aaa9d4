"""Node-RED, installed from npm into this folder (git ignores it), and the Node.js that runs it."""

from __future__ import annotations

import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import programs

from vgd_kernel.services.nodejs.executable import NodeJs, find_nodejs

HERE = Path(__file__).parent

SAME_NODEJS = {"VGD_NODE": "node"}
"""Gives VGD its peer's Node.js. It would otherwise prefer the older one of the extra ``nodejs``."""


@dataclass(frozen=True, slots=True)
class Installation:
    """Where Node-RED lies.

    Attributes:
        node: The Node.js program.
        red: Node-RED's command line, a script for it.
    """

    node: Path
    red: Path


def nodejs() -> NodeJs:
    """Return the Node.js on PATH, which runs both sides of a comparison."""
    return find_nodejs("node")


def install() -> Installation:
    """Install what the lock file names, unless it is there, and the programs that drive the load.

    Raises:
        subprocess.CalledProcessError: npm or apt failed; they have said why.
    """
    programs.install("mosquitto", "mosquitto-clients", "wrk")
    modules = HERE / "node_modules"
    lock, done = HERE / "package-lock.json", modules / ".installed"
    if not done.is_file() or done.read_text("utf-8") != lock.read_text("utf-8"):
        print("Installing Node-RED from npm…", file=sys.stderr)
        command = ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]
        subprocess.run(command, cwd=HERE, check=True)
        done.write_text(lock.read_text("utf-8"), "utf-8")
    return Installation(nodejs().path, modules / "node-red" / "red.js")
