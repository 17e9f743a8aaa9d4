"""The load node: files, folders and web pages as documents."""

from __future__ import annotations

import sys
from collections.abc import Iterable

from pydantic import Field

from vgd_kernel.features.documents.nodes._forms import COLOR, LOAD
from vgd_kernel.features.documents.nodes._loading import Loading
from vgd_kernel.model import Context, Label, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.folders import Input, inputs_named


class Load(Node):
    """Reads a file, a folder or a URL into documents that know where they stand.

    | Format | One document for each |
    | --- | --- |
    | Markdown, reStructuredText, HTML, Word (`.docx`) | `heading` |
    | PDF | `page` |
    | Notebook | `cell`, under its `heading` |
    | CSV, TSV, Excel (`.xlsx`) | `row`, with the names of the columns |
    | Any other text | file |

    **Input**: any message loads *Path*; one from a *watch* node loads only what has changed there.
    Without a path, `msg.filename` or `payload` names what to load, or `payload` holds the bytes of
    the file `msg.filename`. Do not let strangers choose it: they could read any file.

    **Output**: a message for each file. `payload` is a list of `{text, metadata}`, and the metadata
    has `source`, `file` and the place in it. The last message lists all `sources` and the `skipped`
    ones in `msg.loaded`; *join* collects the messages of a folder.

    Columns that become metadata are compared as numbers where they are numbers, and otherwise as
    texts; so dates must be Excel's or ISO's (2026-03-01).

    A folder is read with its subfolders, without hidden files. A file in it that cannot be read is
    skipped with a warning. Files may have 100 MB, and a folder 100,000 of them.
    """

    spec = NodeSpec(
        type="load",
        category="documents",
        color=COLOR,
        icon="document",
        labels=(Label("load {path}"),),
        modules=("pypdf", "docx", "openpyxl", "markdown_it", "charset_normalizer"),
        extra="vectors",
        tags=("rag", "pdf", "word", "markdown", "html", "excel", "folder", "url", "read"),
        form=LOAD,
    )

    path: str = text_field(title="Path", description="A file, a folder or a URL.")
    patterns: str = text_field(
        title="Files",
        description="In a folder, such as *.md, *.pdf, !drafts/*. Empty: all formats.",
    )
    encoding: str = text_field(
        title="Encoding", description="Of text files, such as cp1250. Empty: detected."
    )
    columns: str = text_field(
        title="Columns as metadata", description="Of tables, separated by commas, for filters."
    )
    metadata: dict[str, str | int | float | bool] = Field(
        default={}, title="Metadata", description="Added to every document, for filters."
    )

    def input_files(self) -> Iterable[Input]:
        """Return its file."""
        return inputs_named(self.path)

    def start(self, ctx: Context) -> Receive:
        """Work without a limit: a full node stops the sources of its flow, and so itself."""
        return ctx.parallel(Loading(ctx, self).work, at_once=sys.maxsize)
