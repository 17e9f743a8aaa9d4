"""The sandbox guard, which checks each path and host against a flow's `Policy`.

A path is checked after resolving symbolic links. A rule covers a file, or a folder with everything
below it except hidden files. No rule covers the platform's state or settings.
"""

# ruff: noqa: PTH111 - these functions never raise

import contextlib
import ipaddress
import os
import re
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.paths import is_plain_name, may_be_inside
from vgd_kernel.toolkit.runtime.folders import folder_of
from vgd_kernel.toolkit.security.confinement import (
    FOLDER,
    OUTPUT,
    TRUSTED,
    Policy,
    SandboxError,
    how_to_grant,
)
from vgd_kernel.toolkit.security.guard import Guard

OUTPUT_FOLDER = "output"

_PLATFORM_FILES = re.compile(r"(?i)vgd\.toml|.*_cred\.json")
"""The settings of a folder, and the credentials beside a Node-RED flows file."""


@dataclass(frozen=True, slots=True)
class SandboxSite:
    """The service that describes the machine to a guard.

    Attributes:
        homes: Home directories other than the account's.
        protected: Files and folders with the platform's state.
        name: The flow's name, for its output folder in a home directory; defaults to the run's.
    """

    homes: tuple[str, ...] = ()
    protected: tuple[str, ...] = ()
    name: str = ""


class PolicyGuard(Guard):
    def __init__(self, policy: Policy, service: Callable[[Any], Any], name: str = "") -> None:
        """``service`` looks up the run's services, and ``name`` is the run's name."""
        self.policy, self.is_active = policy, policy.confined
        self._service, self._name = service, name

    def under(self, policy: Policy) -> PolicyGuard:
        return PolicyGuard(policy, self._service, self._name)

    # paths

    @property
    def folder(self) -> Path:
        """The flow's folder, which may move while the flow runs."""
        return _real(folder_of(self._service).path)

    @property
    def is_in_home(self) -> bool:
        """Whether the flow's folder is a home directory, or contains one."""
        folder = self.folder
        return any(_real(home).is_relative_to(folder) for home in ("~", *self._site.homes))

    @property
    def output_folder(self) -> str:
        output = self._output()
        return str(output) if self.is_active and self._is_granted(output, write=True) else ""

    def roots(self, rules: Iterable[str]) -> list[Path]:
        """Return the files and folders that some rules name."""
        folder, roots = self.folder, []
        for rule in rules:
            if rule == OUTPUT:
                roots.append(self._output())  # if it is a link, nothing is below it
            elif rule != FOLDER:
                roots.append(_real(folder / os.path.expanduser(rule)))
            elif not self.is_in_home:
                roots.append(folder)
        return roots

    def granted(self, *, write: bool = False) -> list[Path]:
        """Return the files and folders that the flow may read, or write."""
        layers = self.policy.layers()
        rules = (
            rule for read, written in layers for rule in (written if write else read + written)
        )
        roots = dict.fromkeys(self.roots(rules))
        return [root for root in roots if not self.refusal(root, write=write)]

    def allows_path(self, path: str | os.PathLike[str], *, write: bool = False) -> bool:
        return not self.refusal(path, write=write)

    def check_path(self, path: str | os.PathLike[str], *, write: bool = False) -> None:
        """See `Guard`; the first write to the output folder creates that."""
        if text := self.refusal(path, write=write):
            raise SandboxError(text, "files")
        if write and self.is_active and _real(path).is_relative_to(output := self._output()):
            with contextlib.suppress(OSError):  # the write itself reports it
                output.mkdir(parents=True, exist_ok=True)

    def refusal(self, path: str | os.PathLike[str], *, write: bool = False) -> str:
        """Return why a path is refused and how to grant it; empty when it is allowed."""
        if not self.is_active:
            return ""
        name = os.fspath(path)
        verb = "write" if write else "read"
        if "\0" in name:
            return f"The sandbox refused to {verb} a path that contains a null character."
        real, folder = Path(os.path.realpath(name)), self.folder
        if not all(map(is_plain_name, real.parts[1:])):
            return f"The sandbox refused to {verb} {name[:500]}: it is not a regular file name."
        is_protected = _PLATFORM_FILES.fullmatch(real.name) or any(
            may_be_inside(real, _real(each)) for each in self._site.protected
        )
        if not is_protected and self._is_granted(real, write=write):
            return ""
        typed = Path(os.path.normpath(Path(name).absolute()))
        bases = (folder, folder_of(self._service).path.absolute())
        shown = next((typed.relative_to(b) for b in bases if typed.is_relative_to(b)), typed)
        start = f"The sandbox refused to {verb} {str(shown)[:500]}"
        if is_protected:
            return (
                f"{start}: the file is reserved for the platform and cannot be granted. Use a "
                "different file."
            )
        cause = "the flow has no access to this path"
        if write and (output := self.output_folder):
            cause = f"it is not in the flow's output folder, {Path(output).relative_to(folder)}/"
        elif real != _real(folder / shown.parent) / shown.name:
            cause = "it is a symbolic link to a path that the flow has no access to"
        elif real.is_relative_to(folder) and _is_hidden(real, folder):
            cause = "hidden files must be granted by name"
        elif real.is_relative_to(folder) and FOLDER in self.policy.read and self.is_in_home:
            cause = (
                "a flow stored directly in a home directory is not given access to that "
                "directory. Move the flow and its files into a separate folder"
            )
        return f"{start}: {cause}. {how_to_grant(verb, str(shown)[:500])}"

    def _is_granted(self, real: Path, *, write: bool) -> bool:
        return all(
            any(
                real.is_relative_to(root) and not _is_hidden(real, root)
                for root in self.roots(written if write else read + written)
            )
            for read, written in self.policy.layers()
        )

    def _output(self) -> Path:
        """Return the output folder; the flows of a home directory each have their own."""
        output = self.folder / OUTPUT_FOLDER
        if not self.is_in_home:
            return output
        name = Path(self._site.name or self._name).name.removesuffix(".json").removesuffix(".flow")
        return output / (name.lstrip(".") or "flow")

    @property
    def _site(self) -> SandboxSite:
        try:
            site: SandboxSite = self._service(SandboxSite)
        except PlatformError, KeyError:
            return SandboxSite()
        return site

    # hosts

    def check_host(self, host: str, port: int) -> None:
        check_host(self.policy, host, port)


def check_host(policy: Policy, host: str, port: int) -> None:
    """Allow a connection under a policy.

    Raises:
        SandboxError: The policy does not allow the host.
    """
    is_valid = _is_host(host) and type(port) is int and 0 < port < 1 << 16
    if policy.confined and not (is_valid and policy.allows(host, port)):
        address = f"[{host[:260]}]:{port}" if ":" in host else f"{host[:260]}:{port}"
        raise SandboxError(
            f"The sandbox refused to connect to {address}: the allowed hosts are "
            f"{', '.join(policy.network) or 'none'}. {how_to_grant('host', address)}",
            "network",
        )


def guard_for(services: Any, name: str = "") -> PolicyGuard:
    """Return the guard of a mapping of services, by the `Policy` among them."""
    return PolicyGuard(services.get(Policy, TRUSTED), services.__getitem__, name)


def _real(path: str | os.PathLike[str]) -> Path:
    return Path(os.path.realpath(os.path.expanduser(path)))


def _is_hidden(path: Path, root: Path) -> bool:
    return any(part.startswith(".") for part in path.relative_to(root).parts)


def _is_host(name: str) -> bool:
    """Return whether the resolver reads a name as the policy does."""
    if ":" not in name:
        return re.fullmatch(r"[A-Za-z0-9_.-]{1,253}", name) is not None
    try:
        return ipaddress.IPv6Address(name).scope_id is None
    except ValueError:
        return False
