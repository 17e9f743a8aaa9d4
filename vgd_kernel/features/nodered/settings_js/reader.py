"""Evaluates Node-RED's ``settings.js``, and gives access to its values.

The file is a program, so Node.js runs it, as Node-RED would. Where that fails, its text is searched
for the names of security settings (*guards*) instead.
"""

import json
import logging
import posixpath
import re
import socket
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from vgd_kernel.engine.state.context_store import UnlistedValues
from vgd_kernel.features.nodered.settings import ServeSettings
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.settings import Settings
from vgd_kernel.system.encodings import marked_encoding
from vgd_kernel.system.process import TimeoutExpired, run

logger = logging.getLogger(__name__)

TIMEOUT_S = 60

CODE = {"$code": True}
"""The placeholder for a function among the values."""

GUARDS = (
    "httpNodeAuth", "httpAuth", "httpNodeMiddleware", "httpNodeRoot: false", "httpRoot: false",
    "https", "requireHttps", "webSocketNodeVerifyClient", "nodesExcludes", "nodesIncludes",
    "ui.middleware", "ui.ioMiddleware", "dashboard.middleware", "dashboard.ioMiddleware",
)  # fmt: skip
ADMIN_GUARDS = ("adminAuth", "httpAdminAuth", "httpAdminMiddleware", "httpAdminRoot: false")
"""These do not matter if the admin API is off or has a login of its own."""

_COMMENT_LINES = re.compile(r"^[ \t]*(//[^\n]*|/\*.*?\*/)", re.MULTILINE | re.DOTALL)
_OWN_MODULE = re.compile(r"""\brequire\s*\(\s*(?!["'][\w@])""")


class GuardError(FlowError):
    """A setting that protects the installation cannot be applied."""

    def __init__(
        self, file: Path | None, names: str, cause: object, remedy: str = "Correct that"
    ) -> None:
        super().__init__(
            f"{file} protects this installation with {names}, which cannot be applied: "
            f"{str(cause).rstrip('.')}. The server was not started. {remedy}, or pass "
            "--ignore-settings-js to start without any of its settings."
        )


@dataclass(frozen=True, slots=True)
class SettingsJs:
    """The data of a ``settings.js``; empty without one.

    Attributes:
        values: Its settings as ``read.cjs`` describes them, except ``functionGlobalContext``.
        globals: The JSON values of that setting.
        live_globals: Its other keys.
        environment: The variables that the file has set, or removed (None).
    """

    file: Path | None = None
    values: Mapping[str, Any] = field(default_factory=dict, repr=False)
    globals: Mapping[str, Any] = field(default_factory=dict, repr=False)
    live_globals: tuple[str, ...] = ()
    environment: Mapping[str, str | None] = field(default_factory=dict, repr=False)

    def get(self, path: str) -> Any:
        """Return a value such as ``logging.console.level``; None if it is not set."""
        value: Any = self.values
        for key in path.split("."):
            value = value.get(key) if isinstance(value, Mapping) else None
        return value

    def root(self, name: str) -> Any:
        """Return ``httpAdminRoot`` or ``httpNodeRoot``: a path, False, or None if unset."""
        own, common = self.get(name), self.get("httpRoot")
        return False if own is False or common is False else own or common or None

    def auth(self, name: str) -> Any:
        """Return ``httpAdminAuth`` or ``httpNodeAuth``; None if unset."""
        values = (self.get(name), self.get("httpAuth"))
        return next((value for value in values if value or value == {}), None)

    def statics(self) -> list[dict[str, Any]]:
        """Return the ``httpStatic`` entries, each with its ``index`` and its full URL ``root``."""
        entries = [
            {"path": e} if isinstance(e, str) else e for e in as_list(self.get("httpStatic"))
        ]
        base = self.get("httpStaticRoot") or ""
        return [
            {
                **entry,
                "index": index,
                "root": posixpath.normpath(f"/{base}/{entry.get('root') or ''}"),
            }
            for index, entry in enumerate(entries)
            if isinstance(entry, dict) and entry.get("path")
        ]

    def locate(self, name: str) -> Path:
        """Return a path as Node-RED resolves it, or else from the user directory."""
        path = Path(name)
        return path.resolve() if path.exists() or self.file is None else self.file.parent / path

    def flow_file(self) -> Path | None:
        """Return the flows file that Node-RED would run; None for the default one."""
        if self.file is None:
            return None
        if name := str(self.get("flowFile") or ""):
            return self.locate(name) if name.startswith("./") else self.file.parent / name
        of_host = self.file.with_name(f"flows_{socket.gethostname()}.json")
        return (
            of_host if of_host.exists() and not of_host.with_name("flows.json").exists() else None
        )


def as_list(value: Any) -> list[Any]:
    """Return a setting that takes one value or several as a list."""
    if isinstance(value, list):
        return value
    return [value] if value else []


def has_code(value: Any) -> bool:
    """Return whether a value is or contains a function."""
    if value == CODE:
        return True
    if isinstance(value, dict):
        return any(map(has_code, value.values()))
    return isinstance(value, list) and any(map(has_code, value))


def read_settings_js(
    folder: Path, settings: Settings, environment: Mapping[str, str], *, ignore: bool = False
) -> SettingsJs:
    """Return the data of a folder's ``settings.js``; blocks.

    Raises:
        GuardError: The file cannot be run and may have a guard.
    """
    file = folder / "settings.js"
    if not file.exists() and not file.is_symlink():
        return SettingsJs()
    if ignore:
        logger.warning("%s is not applied, including its passwords (--ignore-settings-js).", file)
        return SettingsJs()
    try:
        return evaluate(file, settings.nodejs.node, environment)
    except PlatformError as error:
        serve = settings[ServeSettings]
        guards = GUARDS + (ADMIN_GUARDS if serve.admin and not serve.is_guarded else ())
        if lost := _search(file, guards):
            raise GuardError(file, ", ".join(lost), error) from None
        logger.warning("No setting of %s is applied, because it cannot be run: %s", file, error)
        return SettingsJs()


def evaluate(file: Path, node: str, environment: Mapping[str, str]) -> SettingsJs:
    """Run the file; blocks.

    Raises:
        PlatformError: That fails.
    """
    from vgd_kernel.services.nodejs.executable import find_nodejs

    program = str(find_nodejs(node).path)
    command = (program, str(Path(__file__).with_name("read.cjs")), str(file))
    try:
        done = run(command, timeout_s=TIMEOUT_S, env=dict(environment))
        if done.returncode:
            errors = re.findall(
                r"^\w*Error\b.*", done.stderr.decode(errors="replace"), re.MULTILINE
            )
            raise ValueError(
                errors[-1] if errors else f"Node.js exited with code {done.returncode}"
            )
        data = json.loads(done.stdout.rpartition(b"\n")[2])
    except (OSError, TimeoutExpired, ValueError) as error:
        raise PlatformError(str(error)) from None
    if data["values"].get("exportGlobalContextKeys") is False:
        data["globals"] = UnlistedValues(data["globals"])
    live = tuple(data["liveGlobals"])
    return SettingsJs(file, data["values"], data["globals"], live, data["environment"])


def _search(file: Path, guards: tuple[str, ...]) -> list[str]:
    """Return the security settings that the file may set, by searching its text."""
    try:
        data = file.read_bytes()
    except OSError:
        return ["settings that cannot be read"]
    text = data.decode(marked_encoding(data) or "utf-8", "replace")
    text = _COMMENT_LINES.sub("", text.replace("\0", "").replace("\r", "\n"))

    def is_named(guard: str) -> bool:
        name, _, value = guard.rpartition(".")[2].partition(": ")
        return bool(re.search(rf"""\b{name}\b(?!://)[\s"'\]:=]*{value}""", text))

    named = [guard for guard in guards if is_named(guard)]
    return named or (["settings from another file"] if _OWN_MODULE.search(text) else [])
