"""Prepares a user's copy of the guide, whose links must work in JupyterLab."""

import posixpath
import re
from collections.abc import Mapping

from vgd_kernel.services.guide import guide_files

_PAGE_LINK = re.compile(
    r"\[(?P<label>[^\[\]\n]+)\]\((?P<path>[\w./-]+\.md)?(?:#(?P<section>[\w-]+))?\)"
)
_HEADING = re.compile(r"^#+ (.+?)\s*$", re.MULTILINE)


def guide_copy() -> dict[str, bytes]:
    """Return the contents of the guide's files by their paths; raises as `guide_files`."""
    files = {name: file.read_bytes() for name, file in guide_files().items()}
    pages = {
        name: data.decode() for name, data in files.items() if name.endswith((".md", ".ipynb"))
    }
    heading_ids = {name: _heading_ids(text) for name, text in pages.items()}
    for name, text in pages.items():
        files[name] = _adapt_links(name, text, heading_ids).encode()
    return files


def _heading_ids(text: str) -> dict[str, str]:
    """Map GitHub's heading IDs to JupyterLab's, which keep capitals and punctuation."""
    ids: dict[str, str] = {}
    for heading in _HEADING.findall(text):
        in_lab = heading.replace("`", "").replace(" ", "-")
        ids.setdefault(re.sub(r"[^\w-]", "", in_lab.lower()), in_lab)
    return ids


def _adapt_links(name: str, text: str, heading_ids: Mapping[str, Mapping[str, str]]) -> str:
    def adapt(link: re.Match[str]) -> str:
        label, path, section = link.groups("")
        page = posixpath.normpath(f"{name}/../{path}") if path else name
        if page.startswith("../"):  # the rest of the repository is not installed
            return f"{label} (`{page.removeprefix('../')}` in the source repository)"
        if heading_id := heading_ids.get(page, {}).get(section):
            return f"[{label}]({path}#{heading_id})"
        return link[0]

    return _PAGE_LINK.sub(adapt, text)
