"""Automated checks of a node package: its metadata, wheel contents and node classes."""

import ast
import inspect
import json
import re
import sys
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass
from importlib.metadata import Distribution, PackageNotFoundError, files
from pathlib import Path

from vgd_kernel.model import Node
from vgd_kernel.model.catalog.palette import describe
from vgd_kernel.model.errors import Severity
from vgd_kernel.model.node import DOCUMENT_FIELDS
from vgd_kernel.model.registry import GROUP

KEYWORD = "vgd-nodes"
"""The keyword that identifies node packages in a package index."""

MIN_HELP_LENGTH = 60
"""The same minimum as for built-in nodes; shorter help cannot cover inputs and outputs."""

_PRIVATE_FILE = re.compile(r"\.env(\..*)?|id_(rsa|ed25519|ecdsa)|.*_cred\.json|\.(netrc|pypirc)")
_PRIVATE_KEY = re.compile(rb"-----BEGIN [A-Z ]*PRIVATE KEY-----\s+[\w+/]{20}")


@dataclass(frozen=True, slots=True)
class Finding:
    """A problem in a package.

    Attributes:
        severity: An error keeps the package from being published.
        where: A file, or a node type.
        text: What was seen and what to do.
    """

    severity: Severity
    where: str
    text: str


def review_metadata(package: Distribution) -> Iterator[Finding]:
    """Yield an error or warning for each missing metadata field."""
    fields = package.metadata
    keys = {key.lower() for key in fields}
    for is_there, what in (
        ("summary" in keys, "a description"),
        (bool(fields.json.get("description")), "a readme"),
        (bool(keys & {"license", "license-expression"}), "a license"),
        ("requires-python" in keys, "requires-python"),
        ("visualgriddev" in _requirements(package), "visualgriddev among its dependencies"),
        (bool(package.entry_points.select(group=GROUP)), f'an entry point in the group "{GROUP}"'),
    ):
        if not is_there:
            yield Finding("error", "pyproject.toml", f"The project is missing {what}. Add it.")
    if KEYWORD not in str(fields.json.get("keywords")):
        text = f'The keyword "{KEYWORD}" is missing. Add it so that users can find the package.'
        yield Finding("warning", "pyproject.toml", text)


def review_files(package: Distribution, root: Path) -> Iterator[Finding]:
    """Yield the problems in the files of a wheel that is unpacked in ``root``."""
    # pydantic is how a node declares its fields
    allowed = {"pydantic", *_requirements(package)}
    own = {path.name.partition(".")[0] for path in root.iterdir()}
    for path in sorted(path for path in root.rglob("*") if path.is_file()):
        where, content = path.relative_to(root).as_posix(), path.read_bytes()
        if _PRIVATE_FILE.fullmatch(path.name) or _PRIVATE_KEY.search(content):
            yield Finding(
                "error",
                where,
                "This file looks like a secret and is included in the wheel. Remove it.",
            )
        if path.suffix != ".py":
            continue
        for module in sorted(_imports(content)):
            top = module.partition(".")[0]
            if top == "vgd_kernel":
                if module.split(".")[:2] not in (
                    ["vgd_kernel", "model"],
                    ["vgd_kernel", "toolkit"],
                ):
                    text = (
                        f"It imports {module}, which is internal and may change. Use "
                        "vgd_kernel.model and ctx."
                    )
                    yield Finding("warning", where, text)
            elif top not in own and not _is_provided(top, allowed):
                text = f"It imports {top}, which no dependency provides. Add it to pyproject.toml."
                yield Finding("warning", where, text)


def _is_provided(module: str, requirements: set[str]) -> bool:
    if module in sys.stdlib_module_names or _normal(module) in requirements:
        return True
    for name in requirements:
        with suppress(PackageNotFoundError):
            if any(file.parts[0].partition(".")[0] == module for file in files(name) or ()):
                return True
    return False


def review_type(cls: type[Node], other_types: Collection[str], docs: str) -> Iterator[Finding]:
    """Yield the problems of a node class.

    Args:
        other_types: The node types of all other packages.
        docs: The text of the package's readme and pages.
    """
    for text in _mistakes(cls, other_types):
        yield Finding("error", f'node type "{cls.spec.type}"', text)
    if f"`{cls.spec.type}`" not in docs:
        text = f"`{cls.spec.type}` is not documented. Describe it in docs or in the readme."
        yield Finding("error", f'node type "{cls.spec.type}"', text)


def _mistakes(cls: type[Node], other_types: Collection[str]) -> Iterator[str]:
    if cls.spec.type in other_types:
        yield "another package already defines this type. Choose a unique name."
    if len(inspect.cleandoc(cls.__doc__ or "")) < MIN_HELP_LENGTH:
        yield (
            "its docstring, which is shown as its help, is too short. Describe its inputs and "
            "outputs."
        )
    if not re.fullmatch(r"#[0-9A-Fa-f]{6}", cls.spec.color):
        yield f"its color {cls.spec.color!r} is invalid. Use #RRGGBB."
    try:
        raw = json.loads(json.dumps(cls().to_raw()))
        cls.parse(raw)
        fields = json.loads(json.dumps(describe(cls)))["schema"]["properties"]
    except Exception as error:  # noqa: BLE001 - the boundary of a package
        reason = " ".join(str(error).split())[:200]
        yield (
            f"it cannot be added to a flow: {reason}. Give each field a JSON-serializable default."
        )
        return
    for name in sorted(DOCUMENT_FIELDS & fields.keys()):
        yield f"its field name {name} is reserved. Rename it."


def _normal(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def _requirements(package: Distribution) -> set[str]:
    return {_normal(re.split(r"[^\w.-]", line)[0]) for line in package.requires or ()}


def _imports(source: bytes) -> set[str]:
    try:
        nodes = list(ast.walk(ast.parse(source)))
    except SyntaxError, ValueError:  # importing it reports that
        return set()
    modules = {each.name for node in nodes if isinstance(node, ast.Import) for each in node.names}
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and node.module and not node.level:
            is_root = node.module == "vgd_kernel"
            modules |= {
                f"{node.module}.{each.name}" if is_root else node.module for each in node.names
            }
    return modules
