"""``vgd hub``: create, start, stop and administer a JupyterHub with VisualGridDev."""

from __future__ import annotations

import argparse
import contextlib
import json
import shlex
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from vgd_kernel.cli.remote import take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.hub.cli import hub_user
from vgd_kernel.features.hub.settings import HubSettings, SpaceSettings
from vgd_kernel.features.jobs.cli.draining import add_wait, drain
from vgd_kernel.model.errors import PlatformError, VgdError
from vgd_kernel.system.process import run as run_command

if TYPE_CHECKING:
    import psutil  # type: ignore[import-untyped]  # it has no types

    from vgd_kernel.features.hub.folder import HubFolder
    from vgd_kernel.features.hub.process import HubProcess, RunningHub
    from vgd_kernel.settings import Settings

NAME = "hub"
HELP = "create, start and restart a JupyterHub for a team, and manage its users"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--folder", type=Path, default=Path(), metavar="DIR",
        help="hub folder (default: the current folder)",
    )  # fmt: skip
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    init = verbs.add_parser("init", help="write configuration, keys and the guide into a folder")
    init.add_argument("target", nargs="?", type=Path, metavar="DIR", help="the folder to create")
    init.add_argument(
        "--address", default="http://127.0.0.1:8000", metavar="URL",
        help="address to listen on, optionally with a path (default: http://127.0.0.1:8000)",
    )  # fmt: skip
    init.add_argument(
        "--accounts", choices=("system", "one"),
        help="system: a system account for each user (default for root); one: everyone runs as you",
    )  # fmt: skip
    init.add_argument(
        "--spaces-account", default="vgd-spaces", metavar="NAME",
        help="system account to create for running group spaces (default: vgd-spaces)",
    )  # fmt: skip
    verbs.add_parser("start", help="start the hub in the background, if it is not running")
    stop = verbs.add_parser(
        "stop", help="stop the hub, including users' servers, jobs and deployments"
    )
    verbs.add_parser("status", help="show whether the hub is running; exits with 1 if it is not")
    restart = verbs.add_parser(
        "restart", help="restart the hub while deployments and kernels keep running"
    )
    restart.add_argument(
        "--workers", action="store_true",
        help="then replace the workers one at a time, as needed after an upgrade",
    )  # fmt: skip
    rotate = verbs.add_parser(
        "rotate", help="restart the hub with new tokens, revoking the old ones"
    )
    rotate.add_argument(
        "--password", action="store_true", help="also generate a new shared password"
    )
    for each in (stop, restart, rotate):
        add_wait(each)
    inside = verbs.add_parser("exec", help="run a command as a space, in its folder")
    inside.add_argument("name", metavar="SPACE", help="user name or @GROUP")
    inside.add_argument("words", nargs=argparse.REMAINDER, metavar="COMMAND", help="such as vgd ps")
    take_json(each for each in verbs.choices.values() if each is not inside)
    hub_user.add_arguments(verbs.add_parser("user", help="list, add, change and remove users"))


def run(arguments: argparse.Namespace) -> int:
    from vgd_kernel.features.hub.folder import HubFolder
    from vgd_kernel.features.hub.process import HubProcess
    from vgd_kernel.features.hub.spaces.folder import spaces_folder
    from vgd_kernel.settings import read_settings, whole_environment

    if find_spec("jupyterhub") is None:
        raise PlatformError(
            "JupyterHub is not installed in this Python environment. Run: pip install "
            '"visualgriddev[hub]"'
        )
    if arguments.verb == "init":
        return _init(arguments)
    folder = HubFolder.at(arguments.folder)
    with contextlib.chdir(folder.path):  # paths in its settings are relative to it
        settings = read_settings(folder.path)
        process = HubProcess(
            folder, settings[HubSettings], spaces_folder(settings), whole_environment()
        )
        match arguments.verb:
            case "user":
                return hub_user.run(arguments, folder, settings, process)
            case "exec":
                return _run_as_space(arguments.name, arguments.words, settings)
            case "start":
                _start(folder, settings, process, {}, arguments)
            case "stop":
                if hub := process.running():
                    _drain_spaces(folder, settings, hub, arguments.wait)
                process.stop()
            case "restart" | "rotate":
                _restart(arguments, folder, settings, process)
    hub = process.running()
    text = (
        f"The hub is running at {hub.address}; its log is {folder.log}"
        if hub
        else "The hub is stopped."
    )
    _print_result(arguments, {"running": hub is not None, "address": hub and hub.address}, text)
    return int(arguments.verb == "status" and hub is None)


def _init(arguments: argparse.Namespace) -> int:
    from vgd_kernel.features.hub.scaffold import create_hub
    from vgd_kernel.settings import Settings
    from vgd_kernel.system.host import is_root

    accounts = arguments.accounts or ("system" if is_root() else "one")
    values = {"hub": {"hub_address": arguments.address, "hub_accounts": accounts}}
    own = Settings().with_values(values)[HubSettings]
    path = arguments.target or arguments.folder
    folder = create_hub(path, own.hub_address, own.hub_accounts, arguments.spaces_account)
    apart = (
        "Each user has a system account on this machine."
        if accounts == "system"
        else (
            "All users run as you and share one password, so use this only with people who trust "
            "each other."
        )
    )
    text = (
        f"Created a hub in {folder.path}. See guide/5_administration/1_hub.ipynb in that folder.\n"
        f"{apart} Next:\n  cd {shlex.quote(str(folder.path))}\n  vgd hub start\n"
        "  vgd hub user add NAME --role admin"
    )
    _print_result(arguments, {"folder": str(folder.path), "accounts": accounts}, text)
    return 0


def _restart(
    arguments: argparse.Namespace, folder: HubFolder, settings: Settings, process: HubProcess
) -> None:
    from vgd_kernel.features.hub.address import bind_url
    from vgd_kernel.features.hub.process import read_configuration
    from vgd_kernel.features.hub.rotation import rotate_tokens

    has_new_password = arguments.verb == "rotate" and arguments.password
    if has_new_password and settings[HubSettings].hub_accounts == "system":
        raise PlatformError(
            "--password does not apply, because this hub has no shared password. Users log in "
            "with their system passwords: passwd NAME"
        )
    section, hub = read_configuration(folder), process.running()
    if hub is not None and hub.base_url != urlsplit(bind_url(section)).path:
        raise PlatformError(
            f"The hub is running under {hub.base_url}, and users' servers cannot move to another "
            "path. Run `vgd hub stop`, then `vgd hub start`."
        )
    database = str(section.get("db_url"))
    if hub is not None:
        _drain_spaces(folder, settings, hub, arguments.wait)
    old = _workers_by_space(settings) if arguments.verb == "restart" and arguments.workers else {}
    process.hand_over()
    if arguments.verb == "rotate":
        rotate_tokens(folder, database)
    if has_new_password:
        folder.renew("password")
        password = folder.key("password")
        _print_result(arguments, {"password": password}, f"The shared password is now {password}")
    _start(folder, settings, process, old, arguments)


def _drain_spaces(folder: HubFolder, settings: Settings, hub: RunningHub, wait_s: float) -> None:
    """Wait for the jobs of all running spaces. One that does not answer prevents no restart."""
    from vgd_kernel.features.hub.space_lists import RUNNING, read_names
    from vgd_kernel.features.hub.spaces.folder import spaces_folder
    from vgd_kernel.services.client import Client

    if settings[SpaceSettings].space_pod is not None:  # pods outlive the hub
        return
    with contextlib.ExitStack() as stack:
        spaces = {
            name: stack.enter_context(Client(_space_url(hub, name), folder.key("admin-token")))
            for name in read_names(spaces_folder(settings) / RUNNING)
        }
        drain(spaces, wait_s)


def _space_url(hub: RunningHub, name: str) -> str:
    return f"http://127.0.0.1:{hub.service_port}{hub.base_url}services/vgd/spaces/{name}/"


def _start(
    folder: HubFolder,
    settings: Settings,
    process: HubProcess,
    old: dict[str, list[psutil.Process]],
    arguments: argparse.Namespace,
) -> None:
    """Start the hub, wait for spaces that accept remote workers, and replace old workers."""
    from vgd_kernel.features.hub.rotation import await_joining, renew_workers
    from vgd_kernel.services.client import Client
    from vgd_kernel.settings import read_settings

    hub = process.start()
    for name in settings[HubSettings].listening_spaces():
        port = read_settings(
            folder.path, settings[HubSettings].variables_of(name)
        ).cluster.join_port
        try:
            with Client(_space_url(hub, name), folder.key("admin-token")) as space:
                problem = await_joining(space, port)
        except VgdError as error:
            problem = str(error)
        if problem:
            say(f"vgd: no worker can join {name}: {problem}", error=True)
    for name, workers in old.items():
        with Client(_space_url(hub, name), folder.key("admin-token")) as space:
            for worker in renew_workers(space, workers):
                _print_result(
                    arguments, {"space": name, "worker": worker}, f"{name}: replaced {worker}"
                )


def _workers_by_space(settings: Settings) -> dict[str, list[psutil.Process]]:
    from vgd_kernel.features.hub.rotation import workers_in
    from vgd_kernel.features.hub.space_lists import RUNNING, read_names
    from vgd_kernel.features.hub.spaces import home_of
    from vgd_kernel.features.hub.spaces.folder import spaces_folder

    spaces = spaces_folder(settings)
    return {
        name: workers_in(home_of(name, settings[SpaceSettings], spaces).root)
        for name in read_names(spaces / RUNNING)
    }


def _run_as_space(name: str, words: list[str], settings: Settings) -> int:
    from vgd_kernel.features.hub.process import search_path
    from vgd_kernel.features.hub.spaces import home_of
    from vgd_kernel.features.hub.spaces.folder import spaces_folder
    from vgd_kernel.features.hub.spaces.variables import without_credentials
    from vgd_kernel.settings import process_environment

    if not words:
        raise PlatformError(f"No command was given. For example: vgd hub exec {name} vgd ps")
    home = home_of(name, settings[SpaceSettings], spaces_folder(settings))
    own = process_environment()  # may hold secrets that the space must not see
    variables: dict[str, str] = {key: own[key] for key in ("LANG", "TERM", "TZ") if key in own}
    variables["PATH"] = search_path(own)
    variables |= without_credentials(settings[HubSettings].variables_of(name), home.root)
    variables |= {"VGD_STATE_DIR": home.state, **(home.account.variables() if home.account else {})}
    try:
        return run_command(
            words, cwd=home.root, env=variables, stdin=None, stdout=None, stderr=None,
            start_new_session=True,  # else the space's account could type into our terminal
            **(home.account.process() if home.account else {}),
        ).returncode  # fmt: skip
    except OSError as error:
        raise PlatformError(f"Cannot run {words[0]} as {name}: {error.strerror}.") from None


def _print_result(arguments: argparse.Namespace, data: dict[str, Any], text: str) -> None:
    for line in [json.dumps(data)] if arguments.json else text.splitlines():
        say(line)
