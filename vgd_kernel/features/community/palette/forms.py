"""Serves the files for a node's original form: Node-RED's editor and the package's pages.

The form runs in a frame with no origin and no network (``canvas/OriginalForm.tsx``). It loads
everything through canvas requests, so it works wherever a canvas does.
"""

import base64
import mimetypes
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

from vgd_kernel.features.community.installation import NODE_RED_VERSION
from vgd_kernel.features.community.packages import Package
from vgd_kernel.features.community.palette.installer import Installer
from vgd_kernel.features.community.palette.lookup import checked
from vgd_kernel.features.community.palette.manifests import Json, table
from vgd_kernel.features.community.palette.requests import PackageError
from vgd_kernel.features.community.palette.specs import PackageSpec, parse_spec
from vgd_kernel.system.files import read_json_object

EDITOR = PackageSpec("@node-red/editor-client", NODE_RED_VERSION)

MAX_FILE_BYTES = 8 * 1024 * 1024
"""The largest file that a form can load. The editor's largest script is 1 MB."""

_LANGUAGE = "en-US"

_CORE_MESSAGES = f"node_modules/@node-red/nodes/locales/{_LANGUAGE}/messages.json"

_STYLES = (
    "vendor/jquery/css/base/jquery-ui.min.css",
    "vendor/font-awesome/css/font-awesome.min.css",
    "red/style.min.css",
)
_SCRIPTS = (
    "vendor/vendor.js",
    "vendor/ace/ace.js",
    "vendor/ace/ext-language_tools.js",
    "red/red.min.js",
)

_URL = re.compile(r"""url\(["']?(?!data:)([^"')?#]+)[^"')]*["']?\)""")
_INLINED = (".woff2", ".svg", ".png")
_RESOURCE = re.compile(r"resources/((?:@[^/]+/)?[^/]+)/(.+)")


class OriginalForms:
    """Reads the files of original forms, and nothing outside the package folders."""

    def __init__(
        self,
        editor: Installer,
        folder: Path,
        runtime: Callable[[], Path | None],
        packages: Callable[[], Mapping[str, Package]] = dict,
    ) -> None:
        self._packages = packages
        self._runtime = runtime
        self._editor = editor.path(EDITOR.name)
        self._modules = folder / "node_modules"

    def page(self, packages: Sequence[str]) -> Json:
        """Return a frame's initial content, or only ``lacks`` if the editor is missing.

        Keys: ``style``, ``scripts``, ``sets`` (of each file of nodes ``id``, ``module``, ``html``,
        ``isPlugin``), ``messages`` (catalogues by namespace).

        Raises:
            PackageError: One of the packages is not installed.
        """
        known = self._packages()  # single scripts have names that npm would not accept
        names = packages if isinstance(packages, (list, tuple)) and packages else checked(packages)
        plain = (name if str(name) in known else parse_spec(name).name for name in names)
        sets = [each for name in dict.fromkeys(plain) for each in self._sets(name)]
        if read_json_object(self._editor / "package.json").get("version") != EDITOR.version:
            return {"lacks": str(EDITOR)}
        here, public = Path(__file__).parent, self._editor / "public"
        messages = {
            file.stem: read_json_object(file)
            for file in (self._editor / "locales" / _LANGUAGE).iterdir()
        }
        messages |= {each["id"]: each.pop("messages") for each in sets}
        if runtime := self._runtime():  # forms borrow words such as "Name" from the core nodes
            messages["node-red"] = read_json_object(runtime / _CORE_MESSAGES)
        own = _text(here / "form_frame.js").replace("NODE_RED_VERSION", NODE_RED_VERSION)
        return {
            "style": "".join(_style(public / name) for name in _STYLES)
            + _text(here / "form_frame.css"),
            "scripts": [own, *(_text(public / name) for name in _SCRIPTS)],
            "sets": sets,
            "messages": messages,
        }

    def file(self, path: str) -> Json:
        """Return a file of the editor or a package's resource: ``status``, ``type``, ``body``.

        The body is in base64; the status is 404 when there is no such file.
        """
        path = str(path)
        folder = self._editor / "public"
        if resource := _RESOURCE.fullmatch(path):
            folder, path = self._folder(parse_spec(resource[1]).name) / "resources", resource[2]
        file = _below(folder, path)
        if file is None:
            return {"status": 404, "type": "text/plain", "body": ""}
        content = _style(file).encode() if file.suffix == ".css" else file.read_bytes()
        return {"status": 200, "type": _type(file), "body": base64.b64encode(content).decode()}

    def _folder(self, name: str) -> Path:
        package = self._packages().get(name)
        return self._modules / name if package is None else package.folder

    def _sets(self, name: str) -> Iterator[Json]:
        package, known = self._folder(name), self._packages().get(name)
        section = table(read_json_object(package / "package.json").get("node-red"))
        if known is not None and known.script:
            section = {"nodes": {known.source.stem: known.script}}
        if not section:
            raise PackageError(
                f"{name} is not installed in {self._modules}. Install it with the palette manager."
            )
        for kind in ("plugins", "nodes"):
            for key, script in table(section.get(kind)).items():
                page = _below(package, re.sub(r"\.[cm]?js$", ".html", str(script)))
                if page is not None:
                    catalogue = page.parent / "locales" / _LANGUAGE / f"{page.stem}.json"
                    yield {
                        "id": f"{name}/{key}",
                        "module": name,
                        "isPlugin": kind == "plugins",
                        "html": _text(page),
                        "messages": read_json_object(catalogue),
                    }


def _below(folder: Path, path: str) -> Path | None:
    """Return a file if it is inside a folder and not too large."""
    try:
        file = (folder / path).resolve()
        fits = file.is_file() and file.stat().st_size <= MAX_FILE_BYTES
    except OSError, ValueError:
        return None
    return file if fits and file.is_relative_to(folder.resolve()) else None


def _style(file: Path) -> str:
    """Return a style sheet with its fonts and images inlined."""

    def inlined(match: re.Match[str]) -> str:
        part = _below(file.parent.parent, f"{file.parent.name}/{match[1]}")
        if part is None or part.suffix not in _INLINED or "webfont.svg" in part.name:
            return "url(data:,)"
        return f"url(data:{_type(part)};base64,{base64.b64encode(part.read_bytes()).decode()})"

    return _URL.sub(inlined, _text(file))


def _type(file: Path) -> str:
    return mimetypes.guess_type(file.name)[0] or "application/octet-stream"


def _text(file: Path) -> str:
    return file.read_text("utf-8-sig", errors="replace")
