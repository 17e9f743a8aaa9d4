"""``make docs``: the site of README, guide and reference, in ``dist/site``.

The reference is generated from the code; the notebooks are run for their pictures, as long as they
or the platform have changed since. ``--as-they-are`` takes them without; ``--check`` only looks for
what sphinx would warn of.
"""

from __future__ import annotations

import argparse
import gc
import re
import shutil
import sys
from collections.abc import Iterable
from pathlib import Path

ROOT = Path(__file__).parents[3]
sys.path.insert(0, str(ROOT / "tests/tools"))

from vgd_kernel.system.patches import defer_iri_grammar  # noqa: E402

defer_iri_grammar()  # nbformat would have it compiled at once

from docs import (  # noqa: E402
    commands,
    errors,
    facts,
    formulas,
    llms_txt,
    nodes,
    notebooks,
    python_api,
    rest,
)
from sphinx.cmd.build import main as sphinx  # noqa: E402

TEXTS = (
    "ARCHITECTURE.md",
    "CONTRIBUTING.md",
    "vgd_kernel/nodes/REVIEW.md",
    "labextension/src/features/README.md",
    "server_ext/deploy/README.md",
    "vgd_kernel/features/jobs/exporting/README.md",
    "vgd_kernel/PUBLIC_API.md",
    "CHANGELOG.md",
    "tests/bench/README.md",
    "tests/bench/RESULTS.md",
    "tests/bench/FAST_PATHS.md",
)
"""Pages that are written by hand, at the same places as in the project, so that links hold."""

DOWNLOADS = ("tests/bench/cost/building.py",)
"""Source files that a page links to."""

REFERENCE = (formulas, commands, python_api, rest, facts, errors)


def linked_pages(text: str) -> list[str]:
    """Return the pages that a Markdown text links to, in order and without their suffixes."""
    return re.findall(r"\]\(([\w/-]+)\.(?:md|ipynb)\)", text)


def sidebar(generated: Iterable[str]) -> str:
    """Return the tables of contents, in the order of the guide's and the reference's indexes."""
    entry_pages = ("reference/installation", "index", "reference/recipes", "reference/README")
    sections = {"Documentation": [f"notebooks/{name}" for name in entry_pages]}
    for group in notebooks.index_text().split("\n## ")[1:]:
        caption, _, links = group.partition("\n")
        sections[caption] = [f"notebooks/{name}" for name in linked_pages(links)]
    index = (notebooks.FOLDER / "reference/README.md").read_text("utf-8")
    topics = linked_pages(index)
    sections["Reference"] = [f"notebooks/reference/{name}" for name in topics]
    sections["Nodes and APIs"] = [name.removesuffix(".md") for name in generated]
    sections["Project"] = [name.removesuffix(".md") for name in TEXTS]
    contents, listed = "", set[str]()
    for caption, pages in sections.items():
        entries = "\n".join(page for page in dict.fromkeys(pages) if page not in listed)
        contents += f"\n```{{toctree}}\n:hidden:\n:caption: {caption}\n{entries}\n```\n"
        listed.update(pages)
    return contents


def write_sources(folder: Path) -> None:
    """Write all pages but the notebooks into a folder."""
    generated = {
        f"reference/{name}": text for module in (nodes, *REFERENCE) for name, text in module.pages()
    }
    pictures = {f"reference/{name}": text for name, text in nodes.pictures()}
    charts = [file.relative_to(ROOT).as_posix() for file in ROOT.glob("tests/bench/results/*.svg")]
    written = {name: (ROOT / name).read_text("utf-8") for name in (*TEXTS, *DOWNLOADS, *charts)}
    written["index.md"] = (ROOT / "README.md").read_text("utf-8") + sidebar(generated)
    for name, text in {**generated, **pictures, **written}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8")


def link_generated_pages(text: str) -> str:
    """Turn the names of generated pages into links, which would be broken outside the site."""
    link = r"[\1](../../reference/\2.md)"
    return re.sub(r"\*\*([^*]+)\*\*<!-- (\S+) -->", link, text)


def build(output: Path, *, run: bool, builder: str = "html") -> int:
    """Build the site and return sphinx's exit code; its warnings are errors.

    Args:
        output: Folder of the site; what it is made of stands beside it.
        run: The notebooks are run.
        builder: Of sphinx; ``dummy`` reads and links all, and writes no HTML.
    """
    sources = output.with_name("site-sources")
    shutil.rmtree(sources, ignore_errors=True)
    write_sources(sources)
    notebooks.write(sources / "notebooks", kept=output.with_name("site-notebooks") if run else None)
    for page in sources.glob("notebooks/reference/*.md"):
        text = link_generated_pages(page.read_text("utf-8"))
        # the README is the site's index
        page.write_text(text.replace("](../../README.md", "](../../index.md"), "utf-8")
    llms_txt.write(sources, output)
    options = ["-c", str(Path(__file__).parent), "-W", "--keep-going", "-q"]
    return sphinx([*options, "-b", builder, str(sources), str(output)])


def main() -> int:
    """Read the arguments and build."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--output", type=Path, default=ROOT / "dist/site")
    parser.add_argument("--as-they-are", action="store_true", help="do not run the notebooks")
    parser.add_argument("--check", action="store_true", help="write no HTML")
    arguments = parser.parse_args()
    if arguments.check:
        return build(arguments.output.resolve(), run=False, builder="dummy")
    failed = build(arguments.output.resolve(), run=not arguments.as_they_are)
    if not failed:
        site = arguments.output.resolve()
        print(f"The site: {site / 'index.html'}")
        print(f"For excerpts in search results: python3 -m http.server -b 127.0.0.1 -d {site}")
    return failed


if __name__ == "__main__":
    gc.set_threshold(200_000)  # the pages stay in memory; collecting took a quarter of the time
    sys.exit(main())
