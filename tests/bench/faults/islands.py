"""Networks of their own on this machine, joined by cables that can be pulled or lose packets.

Needs Linux, root, and for lost packets nftables.
"""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import dialing


def _ip(*arguments: str, check: bool = True) -> int:
    done = subprocess.run(("ip", *arguments), capture_output=True, text=True, check=False)
    assert not check or done.returncode == 0, f"ip {' '.join(arguments)}: {done.stderr}"
    return done.returncode


class Islands:
    """Network namespaces on one bridge; names and addresses are those of this process alone.

    Attributes:
        harbour: Address of this process on the bridge.
    """

    def __init__(self) -> None:
        self._number = os.getpid()
        self._bridge = f"vgd{self._number}"
        self._subnet = f"10.{200 + self._number % 50}.{self._number // 50 % 250}"
        self.harbour = f"{self._subnet}.1"
        self._islands: list[str] = []

    @contextmanager
    def raised(self, *names: str) -> Iterator[None]:
        """Make them for as long as the block runs."""
        try:
            _ip("link", "add", self._bridge, "type", "bridge")
            _ip("addr", "add", f"{self.harbour}/24", "dev", self._bridge)
            _ip("link", "set", self._bridge, "up")
            dialing.set_up(f"{self._subnet}.0/24")
            for name in names:
                self._raise(name)
            yield
        finally:
            for name in self._islands:
                _ip("link", "del", self._cable(name), check=False)
                _ip("netns", "del", self._space(name), check=False)
            _ip("link", "del", self._bridge, check=False)

    def _raise(self, name: str) -> None:
        space, cable = self._space(name), self._cable(name)
        _ip("netns", "add", space)
        self._islands.append(name)
        _ip("link", "add", cable, "type", "veth", "peer", "name", "eth0", "netns", space)
        _ip("link", "set", cable, "master", self._bridge, "up")
        address = f"{self._subnet}.{1 + len(self._islands)}/24"
        _ip("-n", space, "addr", "add", address, "dev", "eth0")
        for device in ("lo", "eth0"):
            _ip("-n", space, "link", "set", device, "up")

    def _space(self, name: str) -> str:
        return f"{self._bridge}-{name}"

    def _cable(self, name: str) -> str:
        return f"{self._bridge}{name}"

    def command_on(self, name: str) -> tuple[str, ...]:
        """Return what a command begins with that is to run there."""
        return ("ip", "netns", "exec", self._space(name))

    def pull(self, name: str) -> None:
        """Pull the cable: nobody is told, packets are lost."""
        _ip("link", "set", self._cable(name), "down")

    def plug(self, name: str) -> None:
        """Put it in again."""
        _ip("link", "set", self._cable(name), "up")

    @contextmanager
    def losing(self, name: str, percent: int) -> Iterator[None]:
        """Lose so many of the packets that come in and go out there, at random."""
        nft = (*self.command_on(name), "nft")
        rules = "".join(
            f"add chain inet loss {way} {{ type filter hook {way} priority 0; }}\n"
            f"add rule inet loss {way} numgen random mod 100 < {percent} drop\n"
            for way in ("input", "output")
        )
        subprocess.run((*nft, f"add table inet loss\n{rules}"), check=True)
        try:
            yield
        finally:
            subprocess.run((*nft, "delete table inet loss"), check=True)


def may_be_made() -> bool:
    """Tell whether this machine lets us make network namespaces, and has what drops packets."""
    if shutil.which("nft") is None:
        return False
    try:
        with Islands().raised("x"):
            return True
    except OSError, AssertionError:
        return False
