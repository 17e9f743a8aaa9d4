"""The subprocess in which ``vgd publish`` checks a package: ``… UNPACKED_WHEEL REPORT``.

It runs in the package's folder, with the wheel first on Python's path.
"""

import asyncio
import json
import sys
from collections.abc import Collection, Iterator
from dataclasses import asdict
from importlib.metadata import distributions, entry_points
from pathlib import Path

from vgd_kernel.cli.files import read_flow
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError, FlowSyntaxError
from vgd_kernel.model.registry import GROUP, NodePackages
from vgd_kernel.services.authoring.review import Finding, review_files, review_metadata, review_type
from vgd_kernel.toolkit.security.secret_stripping import secrets_of


def review(unpacked: Path) -> Iterator[Finding]:
    """Yield the problems of a wheel, and of the docs and examples in the working directory."""
    (package,) = distributions(path=[str(unpacked)])
    yield from review_metadata(package)
    yield from review_files(package, unpacked)
    modules = [point.module for point in package.entry_points.select(group=GROUP)]
    own = NodePackages(modules)
    classes = own.classes
    for module, text in own.broken.items():
        yield Finding("error", module, text)
    if modules and not classes and not own.broken:
        text = (
            "the wheel has no node types in this module. Check that the module's file is included "
            "in the wheel."
        )
        yield Finding("error", modules[0], text)
    others = NodePackages(p.module for p in entry_points(group=GROUP) if p.module not in modules)
    pages = (*Path().glob("README*"), *Path("docs").rglob("*.md"), *Path("docs").rglob("*.rst"))
    docs = "".join(page.read_text("utf-8", errors="replace") for page in pages)
    for cls in classes.values():
        yield from review_type(cls, others.classes, docs)
    yield from _review_examples([name for name, cls in classes.items() if not cls.spec.hidden])


def _review_examples(types: Collection[str]) -> Iterator[Finding]:
    from vgd_kernel.app import check_flow
    from vgd_kernel.testing import run_cases

    used = set()
    for path in sorted(Path("examples").rglob("*.flow.json")):
        where = path.as_posix()
        try:
            flow = read_flow(where)
            used |= {entry["type"] for entry in flow}
            if any(secrets_of(entry) for entry in flow):
                yield Finding("error", where, "it contains credentials. Remove them.")
            problems = check_flow(flow, installed())
            yield from (Finding(problem.severity, where, str(problem)) for problem in problems)
            if not any(problem.severity == "error" for problem in problems):
                failed = asyncio.run(run_cases(flow)).failed
                yield from (Finding("error", where, str(result)) for result in failed)
        except FlowSyntaxError as error:
            yield Finding("error", where, error.detail or str(error))
        except FlowError as error:
            yield Finding("error", where, str(error))
    for name in types:
        if name not in used:
            text = "no example flow uses it. Add one as examples/NAME.flow.json."
            yield Finding("error", f'node type "{name}"', text)


if __name__ == "__main__":
    findings = [asdict(finding) for finding in review(Path(sys.argv[1]))]
    Path(sys.argv[2]).write_text(json.dumps(findings), "utf-8", newline="\n")
