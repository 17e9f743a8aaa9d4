"""Installs and removes npm packages in a folder, each one atomically.

npm works in a staging folder and puts a package's dependencies below the package itself. One rename
then moves it into ``node_modules``. So a cancelled or failed installation changes nothing, no
package changes what another one depends on, and two processes can install at once. The folder's
``package.json`` names the packages; it is written last.
"""

import json
import shutil
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from vgd_kernel.features.community.packages import packages_in
from vgd_kernel.features.community.palette import manifests
from vgd_kernel.features.community.palette.manifests import Json, table
from vgd_kernel.features.community.palette.npm import Cancellation, Npm
from vgd_kernel.features.community.palette.requests import InstallCancelledError, PackageError
from vgd_kernel.features.community.palette.specs import (
    PackageSpec,
    as_allowed,
    is_allowed,
    not_allowed,
    parse_spec,
)
from vgd_kernel.features.community.settings import PaletteSettings
from vgd_kernel.features.community.user_settings import PackageRules
from vgd_kernel.system.files import locked, read_json_object, write_atomic

INSTALL_LIMIT_S = 1800.0
"""The timeout for npm. Compiling SQLite takes 15 minutes on a Raspberry Pi."""

_STAGING = ".staging-"

_SKIPPED = "vgdSkippedScripts"
"""The ``package.json`` key that lists each package's unapproved install scripts."""

Progress = Callable[[str], None]
"""Receives a short description of the current step."""


class Installer:
    """The packages of one folder. Its methods block, and may be called from any thread.

    Attributes:
        folder: Has ``package.json`` and ``node_modules``; made by the first installation.
        settings: What may be installed.
    """

    def __init__(
        self,
        folder: Path,
        npm: Callable[[], Npm],
        settings: PaletteSettings,
        rules: PackageRules | None = None,
    ) -> None:
        """``npm`` is called lazily and may raise `VgdError`. ``rules`` come from settings.js."""
        self._rules = rules or PackageRules()
        self.folder = folder
        self.settings = settings
        self._npm = npm

    def path(self, name: str) -> Path:
        return self.folder / "node_modules" / parse_spec(name).name

    def installed(self) -> list[Json]:
        """Return the packages by name: `manifests.describe`, ``hasNodes``, ``skippedScripts``."""
        own = read_json_object(self.folder / "package.json")
        packages = []
        for name in sorted({*table(own.get("dependencies")), *self._with_nodes()}):
            if manifest := read_json_object(self.folder / "node_modules" / name / "package.json"):
                skipped = table(own.get(_SKIPPED)).get(name, [])
                facts = manifests.describe(manifest) | {"hasNodes": manifests.has_nodes(manifest)}
                packages.append({**facts, "name": name, "skippedScripts": skipped})
        return packages

    def _with_nodes(self) -> Iterator[str]:
        """Yield the packages with nodes, which are loaded even if ``package.json`` lacks them."""
        return (package.name for package in packages_in(self.folder))

    def _refuse_changes(self) -> None:
        if not self._rules.may_install:
            raise PackageError(
                "Installing and removing packages is disabled in settings.js. Ask the "
                "administrator about externalModules.palette.allowInstall."
            )

    def add(
        self,
        package: str,
        *,
        scripts: bool = False,
        progress: Progress = lambda text: None,
        cancellation: Cancellation | None = None,
    ) -> Json:
        """Install a package or another version of it, and return it as `installed` does.

        Args:
            package: ``NAME`` or ``NAME@VERSION``.
            scripts: Run its install scripts and those of its dependencies. If this version is
                already installed, run the scripts that were skipped then.
            progress: See `Progress`.

        Raises:
            PackageError: It is not allowed, or npm failed. Nothing was changed.
        """
        self._refuse_changes()
        spec = as_allowed(parse_spec(package), self.settings.palette_allow)
        if scripts and not self.settings.palette_scripts:
            raise PackageError(
                f"Install scripts are disabled here, so they cannot run for {spec.name}. Ask the "
                "administrator about the palette_scripts setting."
            )
        try:
            self._add(spec, scripts, progress, cancellation or Cancellation())
        except InstallCancelledError:
            raise
        except (PackageError, OSError) as error:
            raise PackageError(f"{package} was not installed: {error}") from None
        return next(each for each in self.installed() if each["name"] == spec.name)

    def remove(self, name: str) -> None:
        """Remove a package and its dependencies.

        Raises:
            PackageError: It is not installed, or its folder cannot be changed.
        """
        self._refuse_changes()
        names = [package["name"] for package in self.installed()]
        if name not in names:
            raise PackageError(
                f"{str(name)[:80]!r} is not installed. Check the spelling. Installed packages: "
                f"{', '.join(names) or '(none)'}."
            )
        try:
            with self._staging() as staging, self._changing() as own:
                self.path(name).rename(staging / "removed")
                own["dependencies"].pop(name, None)
                own[_SKIPPED].pop(name, None)
        except OSError as error:
            raise PackageError(f"{name} was not removed: {error}") from None

    def _add(
        self, spec: PackageSpec, scripts: bool, progress: Progress, cancellation: Cancellation
    ) -> None:
        present = next((each for each in self.installed() if each["name"] == spec.name), None)
        is_present = present is not None and present["version"] == spec.version
        if present is not None and is_present and not (scripts and present["skippedScripts"]):
            return
        with self._staging() as staging:
            staged = staging / "node_modules" / spec.name
            if is_present:  # the user has reviewed exactly these scripts
                shutil.copytree(self.path(spec.name), staged, symlinks=True)
            else:
                self._download(spec, staging, scripts, progress, cancellation)
            version = self._checked_version(spec.name, staged)
            skipped = manifests.install_scripts(staged)
            if scripts and skipped:
                progress("running install scripts")
                arguments = ["rebuild", "--ignore-scripts=false"]
                self._npm().run(
                    arguments, staging, limit_s=INSTALL_LIMIT_S, cancellation=cancellation
                )
                skipped = []
            cancellation.check()
            _take_in_peers(staging, spec.name)
            self._put_in_place(spec.name, version, staging, skipped)

    def _download(
        self,
        spec: PackageSpec,
        staging: Path,
        scripts: bool,
        progress: Progress,
        cancellation: Cancellation,
    ) -> None:
        count = 0

        def on_line(line: str) -> None:
            nonlocal count
            if line.startswith("npm http"):
                count += 1
                progress(f"downloading, {count} file{'s' if count > 1 else ''} so far")

        progress("contacting the registry")
        arguments = [
            "install", "--ignore-scripts", "--install-strategy=shallow", "--omit=dev",
            "--no-package-lock", "--loglevel=http", "--fetch-retries=1",
            *(() if scripts else ("--allow-git=none",)), str(spec),
        ]  # fmt: skip
        self._npm().run(
            arguments, staging, limit_s=INSTALL_LIMIT_S, on_line=on_line, cancellation=cancellation
        )

    def _checked_version(self, name: str, staged: Path) -> str:
        manifest = read_json_object(staged / "package.json")
        version = str(manifest.get("version", ""))
        if not is_allowed(name, version, self.settings.palette_allow):
            raise not_allowed(f"version {version}", self.settings.palette_allow)
        is_update = self.path(name).is_dir()
        if not self._rules.loads(name, version) or (
            is_update and not self._rules.updates(name, version)
        ):
            raise PackageError(
                "settings.js does not allow it. Ask the administrator about "
                "externalModules.palette."
            )
        return version

    def _put_in_place(self, name: str, version: str, staging: Path, skipped: list[str]) -> None:
        place = self.path(name)
        with self._changing() as own:
            place.parent.mkdir(parents=True, exist_ok=True)
            with suppress(FileNotFoundError):
                place.rename(staging / "replaced")
            (staging / "node_modules" / name).rename(place)
            own["dependencies"][name] = version
            own[_SKIPPED].pop(name, None)
            if skipped:
                own[_SKIPPED][name] = skipped

    @contextmanager
    def _changing(self) -> Iterator[Json]:
        """Lock and yield the folder's ``package.json``, then write it back."""
        path = self.folder / "package.json"
        with locked(self.folder / ".lock"):
            own = {"private": True, **read_json_object(path)}
            own |= {key: table(own.get(key)) for key in ("dependencies", _SKIPPED)}
            yield own
            write_atomic(path.resolve(), f"{json.dumps(own, indent=2)}\n".encode())

    @contextmanager
    def _staging(self) -> Iterator[Path]:
        """Yield an empty project on the same file system, and remove stale ones."""
        self.folder.mkdir(parents=True, exist_ok=True)
        for old in self.folder.glob(f"{_STAGING}*"):
            with suppress(OSError):
                if time.time() - old.stat().st_mtime > 2 * INSTALL_LIMIT_S:
                    shutil.rmtree(old)
        with tempfile.TemporaryDirectory(
            prefix=_STAGING, dir=self.folder, ignore_cleanup_errors=True
        ) as staging:
            (Path(staging) / "package.json").write_text('{"private": true}', "utf-8", newline="\n")
            yield Path(staging)


def _take_in_peers(staging: Path, name: str) -> None:
    """Move the peer dependencies that npm installed next to a package into that package.

    Other node packages are skipped, because the user must install those explicitly.
    """
    modules = staging / "node_modules"
    for peer in manifests.names_in(modules):
        place = modules / name / "node_modules" / peer
        has_nodes = manifests.has_nodes(read_json_object(modules / peer / "package.json"))
        if peer != name and not has_nodes and not place.exists():
            place.parent.mkdir(parents=True, exist_ok=True)
            (modules / peer).rename(place)


class Installers:
    """Combines the installers of a user directory and of the palette's folder."""

    def __init__(self, in_order: Sequence[Installer], default: Installer) -> None:
        """``in_order`` lists the installers in the search order of their folders."""
        self._in_order, self.default = in_order, default

    def installed(self) -> list[Json]:
        """Return the packages that are in effect; see `Installer.installed`."""
        packages = {p["name"]: p for each in reversed(self._in_order) for p in each.installed()}
        return [packages[name] for name in sorted(packages)]

    def for_adding(self, package: str) -> Installer:
        """Return the installer whose copy of a package will be in effect."""
        return next(i for i in self._in_order if i is self.default or i.path(package).is_dir())

    def for_removing(self, name: str) -> Installer:
        """Return an installer that has a package, preferably the default one."""
        candidates = (self.default, *self._in_order)
        having = (i for i in candidates if any(p["name"] == name for p in i.installed()))
        return next(having, self.default)
