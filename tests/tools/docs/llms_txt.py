"""Writes ``llms.txt``, the site's index for language models, and its pages as Markdown."""

from __future__ import annotations

import re
from pathlib import Path

import nbformat

_TOCTREE = re.compile(r"```\{toctree\}\n:hidden:\n:caption: (.+?)\n(.*?)```", re.DOTALL)


def write(sources: Path, site: Path) -> None:
    """List the pages in the sections of the sidebar."""
    readme = (sources / "index.md").read_text("utf-8")
    title, summary, *_ = readme.split("\n\n")
    lines = [title, "", f"> {' '.join(summary.split())}"]
    for caption, names in [("Overview", "index"), *_TOCTREE.findall(readme)]:
        # by convention, a reader that is short of context skips the section "Optional"
        lines += ["", f"## {'Optional' if caption == 'Project' else caption}", ""]
        for name in names.split():
            text = markdown(sources, name)
            copy = site / f"{name}.md"
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_text(text, "utf-8")
            heading = re.findall(r"^# (.+)", text, re.MULTILINE)[0]
            lines.append(f"- [{heading}]({name}.md)")
    (site / "llms.txt").write_text("\n".join(lines) + "\n", "utf-8")


def markdown(sources: Path, name: str) -> str:
    """Return a page or a notebook as Markdown, whose links lead to the other copies."""
    if (page := sources / f"{name}.md").exists():
        text = _TOCTREE.sub("", page.read_text("utf-8"))
    else:
        cells = nbformat.read(sources / f"{name}.ipynb", as_version=4).cells
        text = "\n\n".join(
            f"```python\n{cell.source}\n```" if cell.cell_type == "code" else cell.source
            for cell in cells
        )
    return re.sub(r"(\]\([\w./-]+)\.ipynb", r"\1.md", text)
