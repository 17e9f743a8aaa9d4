"""A flow as text and back: a Python script, a notebook, a snippet."""

from __future__ import annotations

import json
import textwrap
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, Self, cast, get_args

from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.features.jobs.running.notebook_parameters import read_notebook
from vgd_kernel.model import FlowDocument, Registry
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.from_notebook import flow_of
from vgd_kernel.model.python_script import python_script, run_script
from vgd_kernel.model.snippet import from_snippet, to_snippet
from vgd_kernel.model.to_notebook import notebook_of
from vgd_kernel.notebook.drawn import Drawable
from vgd_kernel.notebook.drawn.notebook import this_notebook
from vgd_kernel.notebook.node_ref import NodeRef
from vgd_kernel.notebook.shareable import shareable

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow

Style = Literal["auto", "flow", "pandas"]


class FlowTexts(Drawable):
    """The part of `Flow` that writes and reads texts."""

    name: str
    registry: Registry

    if TYPE_CHECKING:  # what a Flow has

        def anchor_file(self) -> Path | None:
            """Return the file in whose folder relative paths start."""

    def to_python(self, style: Style = "auto", *, example: Any = None) -> str:
        """Return the flow as a Python script.

        Args:
            style: ``flow``: the script builds the same flow; run as a program, it runs it too.
                ``pandas``: it does what the table nodes do, without VGD. To know the types of the
                columns, the tables are read once. ``auto``: ``pandas`` for a flow of table nodes
                that can be written so, else ``flow``. Of a report, ``pandas`` shows the tables
                and figures; only ``flow`` makes its page.
            example: Table nodes without a source become a function; this is a table such as it
                will get, for the types of its columns.

        Raises:
            FlowError: No such style; or, with ``pandas``, a table node that cannot be written.
        """
        from vgd_kernel.features.tables.notebook.pandas_script import is_of_tables, pandas_script

        if style not in get_args(Style):
            raise FlowError(f'saw the style {style!r}; expected "auto", "flow" or "pandas".')
        self.settle()
        document = self._shareable()
        if style == "pandas" or (style == "auto" and is_of_tables(document, self.registry)):
            try:
                write = RunFolder.of_file(self.anchor_file()).wrap(pandas_script)
                with ThreadPoolExecutor(1) as thread:  # this one keeps the process's directory
                    return thread.submit(
                        write, document, self.registry, self.name, example
                    ).result()
            except FlowError:
                if style == "pandas":
                    raise
        run = textwrap.indent(run_script(self), "    ")
        return f'{python_script(document, self.name)}\nif __name__ == "__main__":\n{run}\n'

    def to_notebook(self, path: str | Path | None = None) -> Path:
        """Write a notebook that does what the flow does, and return its path.

        A flow that was made of a notebook gets its cells back; any other one is built and run.

        Args:
            path: Where to; ``NAME.ipynb`` in the working directory when absent.

        Raises:
            FlowError: Without a path, it would replace the notebook that is running.
        """
        self.settle()
        file, running = Path(path or f"{self.name}.ipynb"), this_notebook()
        if not path and running and running.file and running.file.resolve() == file.resolve():
            raise FlowError(f"{file} is the notebook that is running. Give to_notebook() a path.")
        notebook = notebook_of(self._shareable(), self.name)
        file.write_text(json.dumps(notebook, indent=1, ensure_ascii=False) + "\n", "utf-8")
        return file

    @classmethod
    def from_notebook(cls, path: str | Path) -> Self:
        """Return the flow of a notebook: its tagged cells are nodes, wired by their variables.

        Raises:
            FlowError: No such notebook, or a cell that is no Python.
        """
        file = Path(path)
        flow = cls()
        flow.name = file.stem
        flow.replace(flow_of(read_notebook(file), file.stem))
        return flow

    def to_snippet(self) -> str:
        """Return the flow as one line of text, to send and to paste on a canvas."""
        self.settle()
        return to_snippet(self._shareable().entries())

    @classmethod
    def from_snippet(cls, text: str, name: str = "flow") -> Self:
        """Return the flow of a snippet.

        Raises:
            FlowSyntaxError: The text is no snippet, or was cut off.
        """
        from vgd_kernel.app import under_policy

        flow = cls()
        flow.name = name
        flow.replace(under_policy(FlowDocument(from_snippet(text)), "imported").entries())
        return flow

    def _shareable(self) -> FlowDocument:
        return shareable(self, self.registry, Path(f"{self.name}.flow.json"))

    def place(self, type: str, /, *, id: str, **fields: Any) -> NodeRef:
        """Insert an entry with exactly these fields, unchecked; what `to_python` writes.

        Raises:
            FlowSyntaxError: The id stands already.
        """
        self.insert({"id": id, "type": type, **fields})
        return NodeRef(cast("Flow", self), id)


__all__ = ("FlowTexts",)
