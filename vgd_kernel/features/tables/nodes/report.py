"""The report node: figures, tables, texts and numbers on one page."""

from __future__ import annotations

from collections.abc import Sequence
from typing import ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.tables.nodes._report_work import Gatherer, part_of
from vgd_kernel.features.tables.nodes._table import TABLE_COLOR
from vgd_kernel.features.tables.preview import Arrival, Preview
from vgd_kernel.model import Context, Label, Node, NodeSpec, Receive, code_field, text_field
from vgd_kernel.model.confinement import Policy
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.model.libraries import load_beside


class Report(Node):
    """Makes a report page of the figures, tables, texts and numbers that are wired into it.

    The page is one HTML file, `TITLE.report.html`, that opens in a JupyterLab tab or any browser
    without a network. In a job it lies among the files of each run, from where it can be mailed.
    `{date}` in **File** becomes today, or in a job's run the date of its due time.
    **Also as PDF** needs Chromium, Chrome or Edge on the machine.

    **Input**: in `payload` a figure of a *plot* node or of Plotly, a table, Markdown, or a number.
    Parts stand as their nodes do on the canvas, from the top; a table gets the name of its node, or
    `topic`, as its title. Numbers, and tables of one row of numbers, stand above the rest. The
    `warnings` of *read table* are printed on the page. `msg.reset` forgets all parts.

    The page is written when each wire has brought its part (at most 100 in all). If one has not
    after the **Wait**, the page says so.

    **Output**: a message with the HTML in `payload`, its place in `filename`, and `pdf`.
    """

    spec = NodeSpec(
        type="report",
        category="data",
        color=TABLE_COLOR,
        icon="document",
        displays=True,
        labels=(Label("{title}"),),
        gives={"payload": ("string",)},
        modules=("pandas", "plotly", "pyarrow", "markdown_it"),
        extra="tables",
        form={
            "title": hint(),
            "text": hint(),
            "columns": hint(half=True),
            "rows": hint(half=True),
            "decimal": hint(labels={".": "1,234.5", ",": "1.234,5"}),
            "pdf": hint(),
            "path": hint(),
            "wait": hint(section="Messages"),
        },
        tags=("page", "html", "pdf", "dashboard", "mail", "export", "print", "document"),
    )
    knows_senders: ClassVar[bool] = True

    title: Text = text_field(title="Title")
    text: Text = code_field(title="Introduction", language="markdown")
    columns: int = Field(default=2, ge=1, le=4, title="Parts side by side")
    rows: int = Field(default=50, ge=1, le=5000, title="Rows of a table")
    decimal: Literal[".", ","] = Field(default=".", title="Numbers")
    pdf: bool = Field(default=False, title="Also as PDF")
    path: Text = text_field(
        title="File", description="Such as reports/sales-{date}; empty: named after the title."
    )
    wait: float = Field(
        default=30, ge=0, le=86_400, title="Wait", description="Seconds for parts that are missing."
    )

    @property
    def heading(self) -> str:
        """What stands at the top of the page."""
        return self.title or self.name or "Report"

    def oversteps(self, policy: Policy) -> str:
        """Say why a confined flow may not choose the page's place; its title names no folder."""
        return "uses files of the machine" if self.path.strip() else ""

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Say what the page will have, and what it cannot show."""
        notes: list[str] = []
        for arrival in arrivals:
            try:
                notes += part_of(self, arrival.msg, arrival.node, arrival.name).warnings
            except ExpressionError as error:
                notes.append(f"{arrival.name or 'A part'}: {error}")
        return Preview(notes=list(dict.fromkeys(notes)))

    def start(self, ctx: Context) -> Receive:
        """Gather parts, and write the page beside the flow."""
        load_beside("pandas")
        return Gatherer(self, ctx).take
