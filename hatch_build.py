"""Builds the package's page for an index from the README; Hatchling loads this file by its name.

An index shows the README without the repository, so each relative link becomes an absolute one.
A release links to its tag, so that its page still works after files have moved.
"""

import re
from pathlib import Path
from typing import Any

from hatchling.metadata.plugin.interface import MetadataHookInterface
from packaging.version import Version

ADDRESS = re.compile(r"https://[\w.-]+/[\w.-]+/[\w.-]+")
SETTING = "`repository` under [tool.hatch.metadata.hooks.custom] in pyproject.toml"

RELATIVE_LINK = re.compile(r"(?P<image>!?)\[(?P<text>[^\]]*)\]\((?!\w+:)(?P<target>[^)\s]+)\)")
CODE_BLOCK = re.compile(r"(^```.*?^```)", re.MULTILINE | re.DOTALL)

FROM_A_CLONE = re.compile(r"<!-- from a clone -->.*?<!-- end -->", re.DOTALL)
FROM_AN_INDEX = """\
Install it into a virtual environment with Python 3.14+. You do not need Node.js.

```sh
pip install "visualgriddev[guide]"
jupyter lab
```

Then click **Guide** in the launcher. To try only the command line, run
`uvx --from visualgriddev vgd --help`."""


class PackagePage(MetadataHookInterface):
    """Sets the package's description and URLs."""

    def update(self, metadata: dict[str, Any]) -> None:
        """Add both to the metadata, and refuse to build a release without an address."""
        version = Version(metadata["version"])
        is_release = version.local is None  # every other build has a label after "+"
        repository = self.config["repository"].removesuffix("/").removesuffix(".git")
        if (is_release or repository) and not ADDRESS.fullmatch(repository):
            raise ValueError(
                f"Cannot build the links of the package's page for version {version}. Set "
                f"{SETTING} to the repository's address, as https://HOST/OWNER/NAME."
            )

        page = Path(self.root, "README.md").read_text("utf-8")
        revision = "HEAD"
        if is_release:
            page = FROM_A_CLONE.sub(FROM_AN_INDEX, page)
            revision = f"v{version}"
        if repository:
            page = with_absolute_links(page, repository, revision)
            metadata["urls"] = {
                "Repository": repository,
                "Documentation": f"{repository}/blob/{revision}/notebooks/reference/README.md",
                "Changelog": f"{repository}/blob/{revision}/CHANGELOG.md",
                "Issues": f"{repository}/issues",
            }
        metadata["readme"] = {"content-type": "text/markdown", "text": page}


def with_absolute_links(page: str, repository: str, revision: str) -> str:
    """Return Markdown whose relative links and images point into the repository."""

    def absolute(link: re.Match[str]) -> str:
        target = link["target"]
        if target.startswith("#"):
            target = f"README.md{target}"
        view = "raw" if link["image"] else "blob"  # an image needs the file, not a page about it
        return f"{link['image']}[{link['text']}]({repository}/{view}/{revision}/{target})"

    parts = CODE_BLOCK.split(page)
    # The text is at the even positions. In code, `steps[0](table)` is not a link.
    parts[::2] = [RELATIVE_LINK.sub(absolute, text) for text in parts[::2]]
    return "".join(parts)
