"""Searches the npm registry and looks up packages before they are installed."""

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from vgd_kernel.features.community.palette import manifests
from vgd_kernel.features.community.palette.manifests import Json, table
from vgd_kernel.features.community.palette.npm import UNREACHABLE, Npm
from vgd_kernel.features.community.palette.requests import PackageError
from vgd_kernel.features.community.palette.specs import (
    as_allowed,
    is_allowed,
    not_allowed,
    parse_spec,
)
from vgd_kernel.model.catalog.npm_packages import PACKAGES

MAX_PACKAGES = 30
"""The most packages that can be looked up or installed in one request."""

MAX_SEARCH_LENGTH = 200

NO_SEARCH = (
    "This registry does not support search, so weekly downloads are unavailable and only "
    "well-known packages are listed. To find another package, enter its exact name."
)
NO_WEEKLY_USE = "This registry does not report download counts."

_CONCURRENCY = 4
"""The number of concurrent npm processes."""

_SEARCH = Path(__file__).with_name("search.js")


class Lookup:
    """Queries the registry. Its methods block.

    A package is a JSON object: see `manifests.describe`, and ``weekly`` (downloads; None when they
    are not known) and ``problem`` (why it cannot be installed; else empty).
    """

    def __init__(self, npm: Callable[[], Npm], allowed: Sequence[str]) -> None:
        self._npm = npm
        self._allowed = allowed

    def search(self, text: str) -> Json:
        """Return the matching ``packages``, and a ``note`` about unavailable information.

        Raises:
            PackageError: The text is empty or too long.
        """
        if not isinstance(text, str) or not text.strip() or len(text) > MAX_SEARCH_LENGTH:
            raise PackageError(
                f"Invalid search text {str(text)[:40]!r}; expected 1 to {MAX_SEARCH_LENGTH} "
                "characters. Enter a keyword, a node type or a package name."
            )
        text = text.strip()
        try:
            (packages,) = self._search([f"keywords:node-red {text}"])
            note = "" if all(each["weekly"] is not None for each in packages) else NO_WEEKLY_USE
        except PackageError as error:
            packages = [_named(name, ", ".join(types)) for name, types in _well_known(text)]
            note = NO_SEARCH
            if error.is_unreachable:
                return {"packages": packages, "note": f"The registry {UNREACHABLE}"}
            with ThreadPoolExecutor(_CONCURRENCY) as pool:
                names = [each["name"] for each in packages[:_CONCURRENCY]]
                packages[:_CONCURRENCY] = pool.map(self._view, names)
        packages = [each for each in packages if is_allowed(each["name"], None, self._allowed)]
        with suppress(PackageError):
            name = parse_spec(text).name
            exact = self._view(text) if "node-red" in name or not packages else None
            if exact and (exact["version"] or not is_allowed(name, None, self._allowed)):
                listed = next((each for each in packages if each["name"] == name), exact)
                packages = [{**exact, "weekly": listed["weekly"]}, *_without(packages, name)]
        return {"packages": packages, "note": note}

    def details(self, packages: Sequence[str]) -> Json:
        """Return ``packages`` (each ``NAME`` or ``NAME@VERSION``) in order, and a ``note``.

        Raises:
            PackageError: One is not the name of a package, or they are too many.
        """
        names = [parse_spec(package).name for package in checked(packages)]
        with ThreadPoolExecutor(_CONCURRENCY) as pool:
            weekly = pool.submit(self._weekly, names)
            views = list(pool.map(self._view, packages))
        views = [{**view, "weekly": weekly.result().get(view["name"])} for view in views]
        lacks_use = any(view["weekly"] is None and not view["problem"] for view in views)
        return {"packages": views, "note": NO_WEEKLY_USE if lacks_use else ""}

    def _view(self, package: str) -> Json:
        spec = parse_spec(package)
        try:
            answer = self._npm().ask(["view", str(as_allowed(spec, self._allowed))])
        except PackageError as error:
            text = str(error)
            problem = text if text.startswith(spec.name) else f"{package}: {text}"
            return {**_named(spec.name), "problem": problem}
        manifest = table(
            answer[-1] if isinstance(answer, list) and answer else answer
        )  # of a range
        view = {**_named(spec.name), **manifests.describe(manifest), "name": spec.name}
        if not view["version"]:
            view["problem"] = f"{package}: this version was not found in the registry."
        elif not is_allowed(spec.name, view["version"], self._allowed):
            view["problem"] = str(not_allowed(f"{spec.name}@{view['version']}", self._allowed))
        elif not manifests.has_nodes(manifest) and "node-red" not in str(manifest.get("keywords")):
            # some registries leave the section "node-red" out, so the keyword will do
            view["description"] = (
                f"A library for function nodes; it has no nodes. {view['description']}"
            )
        return view

    def _weekly(self, names: Sequence[str]) -> dict[str, int | None]:
        try:
            answers = self._search([n for n in names if is_allowed(n, None, self._allowed)])
        except PackageError:
            return {}
        return {each["name"]: each["weekly"] for answer in answers for each in answer}

    def _search(self, texts: Sequence[str]) -> list[list[Json]]:
        npm = self._npm()
        answers = npm.ask([str(npm.cli.parents[1]), *texts], script=_SEARCH)
        return [[_hit(table(hit)) for hit in answer] for answer in answers]


def checked(packages: object) -> list[str]:
    """Validate a list of packages, each ``NAME`` or ``NAME@VERSION``, and return it.

    Raises:
        PackageError: It is not a list, is empty or is too long.
    """
    if not isinstance(packages, (list, tuple)) or not 0 < len(packages) <= MAX_PACKAGES:
        count = len(packages) if isinstance(packages, (list, tuple)) else "no list of"
        raise PackageError(
            f"{count} packages were specified; expected 1 to {MAX_PACKAGES} at a time."
        )
    for package in packages:
        parse_spec(package)
    return [package.strip() for package in packages]


def _hit(hit: Json) -> Json:
    weekly = table(hit.get("downloads")).get("weekly")
    facts = manifests.describe(table(hit.get("package")))
    return {**facts, "weekly": weekly if isinstance(weekly, int) else None, "problem": ""}


def _named(name: str, types: str = "") -> Json:
    return _hit({"package": {"name": name, "description": f"Nodes: {types}" if types else ""}})


def _without(packages: Sequence[Json], name: str) -> list[Json]:
    return [package for package in packages if package["name"] != name]


def _well_known(text: str) -> Sequence[tuple[str, Sequence[str]]]:
    words = text.lower().split()
    return [
        (name, types)
        for name, types in PACKAGES.items()
        if all(word in " ".join((name, *types)).lower() for word in words)
    ][:MAX_PACKAGES]
