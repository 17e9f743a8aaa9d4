"""Finds and installs the programs that tests and benchmarks need besides Python and Node.js.

    python tests/tools/programs.py integration    # or long, bench, or the names of programs

Where micromamba is available, builds from conda-forge go into ``.venv/programs``. The other
programs are Debian packages: this command installs them for root, and lists them for other users.
"""

from __future__ import annotations

import fcntl
import os
import platform
import shutil
import stat
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

FOLDER = Path(__file__).resolve().parents[2] / ".venv/programs"


class Package(NamedTuple):
    """The commands of a program, and its package on Debian and on conda-forge, if there is one."""

    commands: str
    debian: str = ""
    conda: str = ""


PACKAGES = {
    "actionlint": Package("actionlint", conda="actionlint=1.7.12"),
    "buildah": Package("buildah", "buildah"),
    "chromium": Package("chromium-headless-shell", "chromium-headless-shell"),
    "espeak-ng": Package("espeak-ng", "espeak-ng"),
    # conda-forge's 3.4.16 cannot return more than 4 MB over HTTP
    "etcd": Package("etcd etcdctl", "etcd-server etcd-client"),
    "fish": Package("fish", "fish", "fish=4.6.0"),
    "helm": Package("helm", conda="kubernetes-helm=4.2.0"),
    "influxdb": Package("influxd", "influxdb"),
    "iproute2": Package("ip", "iproute2"),
    "iptables": Package("iptables", "iptables"),
    "kubernetes": Package(
        "kube-apiserver kube-controller-manager kube-proxy kube-scheduler kubectl kubelet",
        conda="kubernetes-server=1.34.3 kubernetes-client=1.34.3 kubernetes-node=1.34.3",
    ),
    "libreoffice": Package("soffice", "libreoffice-calc"),
    "llama.cpp": Package("llama-server", conda="llama.cpp"),
    "mariadb": Package("mariadbd my_print_defaults", "mariadb-server-core mariadb-client"),
    # conda-forge's build has no WebSockets
    "mosquitto": Package("mosquitto", "mosquitto"),
    "mosquitto-clients": Package("mosquitto_pub mosquitto_sub", "mosquitto-clients"),
    "nftables": Package("nft", "nftables"),
    "nginx": Package("nginx", "nginx", "nginx=1.30.0"),
    "openssl": Package("openssl", "openssl"),
    "pgbouncer": Package("pgbouncer", "pgbouncer"),
    "postgresql": Package("initdb", "postgresql", "postgresql=15.18"),
    "promtool": Package("promtool", "prometheus"),
    "redis": Package("redis-server", "redis-server", "redis-server=7.4.7"),
    "seaweedfs": Package("weed", conda="seaweedfs=4.18"),
    "tinyproxy": Package("tinyproxy", "tinyproxy-bin"),
    "vault": Package("vault", conda="vault=1.21.4"),
    "victoria-metrics": Package("victoria-metrics", "victoria-metrics"),
    "wine": Package("wine ld", "wine binutils"),
    "wrk": Package("wrk", "wrk", "wrk=4.2.0"),
    "zsh": Package("zsh", "zsh", "zsh=5.9"),
}

_INTEGRATION = (
    "actionlint", "chromium", "etcd", "helm", "influxdb", "kubernetes", "libreoffice", "llama.cpp",
    "mariadb", "mosquitto", "mosquitto-clients", "nginx", "openssl", "pgbouncer",
    "postgresql", "promtool", "redis", "seaweedfs", "tinyproxy", "vault",
)  # fmt: skip
_LINUX = ("buildah", "iproute2", "iptables", "nftables") if sys.platform == "linux" else ()
_WINE = ("wine",) if (sys.platform, platform.machine()) == ("linux", "x86_64") else ()
GROUPS = {
    "integration": _INTEGRATION,
    "long": (*_INTEGRATION, "espeak-ng", "fish", "victoria-metrics", "zsh", *_LINUX, *_WINE),
    "bench": ("etcd", "helm", "kubernetes", "mosquitto", "mosquitto-clients", "postgresql", "wrk"),
}

_OTHER_NAMES = {"chromium-headless-shell": ("chromium", "chromium-browser")}


class MissingProgramError(RuntimeError):
    """Programs are not installed; the message says how to get them."""

    def __init__(self, names: Iterable[str]) -> None:
        packages = {name: PACKAGES[name] for name in names}
        lines = [f"These programs are not installed: {', '.join(packages)}."]
        if debian := " ".join(filter(None, (each.debian for each in packages.values()))):
            lines.append(f"On Debian or Ubuntu, run: sudo apt-get install {debian}")
        if conda := ", ".join(name for name, each in packages.items() if each.conda):
            lines.append(f"With micromamba on the PATH, {conda} would be installed into .venv.")
        super().__init__("\n".join(lines))


def add_to_path() -> None:
    """Let this process and its children find the programs, also where Debian hides them."""
    postgresql = sorted(map(str, Path("/usr/lib/postgresql").glob("*/bin")), reverse=True)
    folders = [str(FOLDER / "bin"), *os.get_exec_path(), "/usr/local/sbin", "/usr/sbin"]
    os.environ["PATH"] = os.pathsep.join(dict.fromkeys(folders + postgresql))


def require(*names: str) -> None:
    """Make programs available on the PATH. This installs nothing outside the checkout.

    Raises:
        MissingProgramError: One is not installed, and conda-forge cannot provide it.
    """
    if missing := _provide(names):
        raise MissingProgramError(missing)


def _provide(names: Iterable[str]) -> list[str]:
    """Install what conda-forge has, and return the programs that are still missing."""
    if unknown := set(names) - PACKAGES.keys():
        raise ValueError(f"Unknown program {', '.join(unknown)}; use one of {', '.join(PACKAGES)}.")
    add_to_path()
    for name in names:
        if _can_use_conda(name):
            _install_from_conda_forge(name)
    return [name for name in names if not all(map(_exists, PACKAGES[name].commands.split()))]


def _exists(command: str) -> bool:
    return any(map(shutil.which, (command, *_OTHER_NAMES.get(command, ()))))


def _can_use_conda(name: str) -> bool:
    # PostgreSQL refuses to run as root, and the account nobody may not reach the checkout.
    is_hidden = any(not folder.stat().st_mode & stat.S_IXOTH for folder in FOLDER.parents)
    if name == "postgresql" and os.geteuid() == 0 and is_hidden:
        return False
    return bool(PACKAGES[name].conda and shutil.which("micromamba"))


def _install_from_conda_forge(name: str) -> None:
    package, prefix = PACKAGES[name], FOLDER / name
    stamp = prefix / "installed"
    (FOLDER / "bin").mkdir(parents=True, exist_ok=True)
    with (FOLDER / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # test processes run side by side
        if stamp.exists() and stamp.read_text("utf-8") == package.conda:
            return
        print(f"Installing {package.conda} from conda-forge…", file=sys.stderr, flush=True)
        shutil.rmtree(prefix, ignore_errors=True)
        create = ["micromamba", "create", "--yes", "--quiet", "--prefix", str(prefix)]
        create += ["--override-channels", "-c", "conda-forge", *package.conda.split()]
        if subprocess.run(create, stdout=subprocess.DEVNULL).returncode:
            return  # the system may have the program
        for command in package.commands.split():
            (link := FOLDER / "bin" / command).unlink(missing_ok=True)
            link.symlink_to(shutil.which(command, path=f"{prefix}/sbin:{prefix}/bin"))
        stamp.write_text(package.conda, "utf-8")


def install(*names: str) -> None:
    """Like `require`, but for root also install Debian packages. Names may be those of `GROUPS`.

    Programs that only conda-forge has may stay missing; the tests that need them say so.
    """
    names = tuple(program for name in names for program in GROUPS.get(name, (name,)))
    missing = _provide(names)
    packages = [package for name in missing for package in PACKAGES[name].debian.split()]
    if not packages:
        return
    if os.geteuid() != 0 or not shutil.which("apt-get"):
        raise MissingProgramError(missing)
    print(f"Installing {' '.join(packages)} from Debian…", file=sys.stderr, flush=True)
    variables = os.environ | {"DEBIAN_FRONTEND": "noninteractive"}
    for verb in (["update"], ["install", "--yes", "--no-install-recommends", *packages]):
        subprocess.run(
            ["apt-get", "-qq", *verb], check=True, stdout=subprocess.DEVNULL, env=variables
        )
    add_to_path()


if __name__ == "__main__":
    try:
        install(*sys.argv[1:])
    except MissingProgramError as error:
        sys.exit(str(error))
