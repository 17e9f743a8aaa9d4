"""The report node: collects charts, tables, text and numbers, and writes them as one page."""

from __future__ import annotations

import asyncio
import datetime
import re
from collections.abc import Iterable, Mapping, Sequence, Set
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Literal, Self

from pydantic import Field, field_validator, model_validator

from vgd_kernel.features.tables.files.file_node import S3_FORM, BucketNode
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.model import PAGE_SUFFIX, PDF_SUFFIX, Publishing
from vgd_kernel.features.tables.preview import Arrival, Preview
from vgd_kernel.features.tables.reports.column_formats import FORMATS_FORM, ColumnFormats
from vgd_kernel.features.tables.reports.pages.page_node import PageNode
from vgd_kernel.features.tables.reports.parts import (
    Part,
    check_room,
    input_roles,
    layout_of,
    part_of,
    unused_formats,
    unused_totals,
)
from vgd_kernel.features.tables.steps.current_submission import submission_of
from vgd_kernel.features.tables.steps.file_rows import numbered_by
from vgd_kernel.features.tables.steps.gap_notes import Gaps, received_gaps
from vgd_kernel.features.tables.steps.step import ColumnNames
from vgd_kernel.features.tables.steps.table import OUTPUT_COLOR, counted
from vgd_kernel.features.tables.steps.warnings import summarize
from vgd_kernel.model import (
    Context,
    Label,
    Message,
    NodeSpec,
    Phrase,
    Receive,
    Timer,
    code_field,
    text_field,
)
from vgd_kernel.model.catalog.community import EndsWhenIdle
from vgd_kernel.model.errors import ExpressionError, FlowError, PlatformError, VgdError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.message import SENDER, step_results
from vgd_kernel.nodes.storage._files import located
from vgd_kernel.toolkit.python.libraries import import_failure, import_in_background
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.branches import leading_to
from vgd_kernel.toolkit.runtime.folders import default_file
from vgd_kernel.toolkit.runtime.path_templates import expand_path
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.guard import Reach, guard_of
from vgd_kernel.toolkit.telemetry.events import REPORT_MIME
from vgd_kernel.toolkit.values.row_numbers import jumps_of

if TYPE_CHECKING:
    from vgd_kernel.features.tables.reports.column_roles import ColumnRoles
    from vgd_kernel.features.tables.reports.layout import Layout

SETTLE_S = 0.2
"""Delay after the last expected section, in case a wire delivers further ones."""

_WORKBOOK_SUFFIX = ".xlsx"


class Report(BucketNode, PageNode):
    """Creates a report from the charts, tables, text and numbers that are wired into it.

    The page is one HTML file, such as `sales.report.html` for the title Sales. It opens in any
    browser, also offline. In a job it is one of the run's files, and can be emailed. **File**
    always gets that ending, and may contain `{date}` (today or a job's due date), `{date-1}` and
    `${parameter}`. It may be `s3://bucket/key` (needs the `s3` extra). **Also save as PDF** needs
    Chromium, Chrome or Edge on the machine. The **Title** may contain a date with a format, such as
    `{date-1mo:%B %Y}`.

    **Input**: in `payload` a chart from a *plot* node or Plotly, a table, Markdown, or a number.
    A value that a *template* inserts with `{{name}}` is shown as it is, and not as Markdown.
    Sections are in the order of their nodes on the canvas, from top to bottom, unless the code sets
    `order`. A table gets the name of its node, or `topic`, as its title. Numbers, and tables of one
    row of numbers, appear first. The `warnings` of *read table* are printed on the page,
    except for those about cells that a setting has allowed to be emptied.
    `msg.reset` clears all sections.

    Sums, counts and the columns that steps calculate with get thousands separators; keys, years and
    IDs do not. After code or *sql*, integers get them only if their name ends in sum, count, total
    or mean. Floats with over six places are shown rounded; DECIMAL columns are not. **Column
    formats** override this for a column in every table, or for a number by its title.

    A **Total row** adds up all rows of the **Columns to add up**, by default of those that steps
    have summed or counted. A table's own total row is not added to it.

    A **Workbook** such as `sales.xlsx` is replaced by one with a sheet of all rows for each table,
    and with native bar, line, area, scatter and pie charts. Its path is like **File**. **One sheet
    per** splits the tables with that column, but a summary only if no other table has it. The
    step fails if the existing workbook has a sheet that this report did not write.

    The page is written when every wire has delivered its section (up to 100 sections). If a section
    is still missing after the **Wait** time, the page reports that. In a flow that runs once, and
    after a form, it waits for slow steps too. If one of them fails, nothing is written or sent,
    unless you turn on **Allow a partial report**.

    With a **URL** such as `/line-1`, it is a live page of the latest message from each node and
    topic. `msg.unit` is a number's unit. Other machines need a **Password** or **Public**. A file
    is then written only in a job, or with **File**, a PDF, a workbook or a wired output, which is
    too slow for a fast stream. Each replica has its own page, so place a shared report outside of
    their group.

    **Output**: a message with the HTML in `payload`, its path in `filename`, its title in
    `topic`, and the paths `pdf` and `workbook`.
    """

    spec = NodeSpec(
        type="report",
        category="data",
        color=OUTPUT_COLOR,
        icon="document",
        summary=(
            Phrase("live at {url}"),
            Phrase("HTML, PDF and {workbook}", {"pdf": [True]}),
            Phrase("HTML and {workbook}"),
            Phrase("HTML and PDF[: {path}]", {"pdf": [True]}),
            Phrase("{path}"),
            Phrase("HTML report"),
        ),
        reaches="files, network",
        reaches_if="_names_files",
        guarded=True,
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
            **FORMATS_FORM,
            "formatCharts": hint(),
            "totals": hint(),
            "totalColumns": hint(
                widget="columns", empty="sums and counts", when={"totals": [True]}
            ),
            "pdf": hint(),
            "path": hint(widget="bucket"),
            "workbook": hint(widget="bucket"),
            "sheetsBy": hint(widget="guessed", empty="table"),
            "url": hint(section="Live page"),
            "public": hint(section="Live page"),
            "units": hint(widget="pairs", section="Messages"),
            "wait": hint(section="Messages"),
            "allowPartial": hint(section="Messages"),
            **S3_FORM,
        },
        roles=("combines inputs",),
        tags=(
            "page", "html", "pdf", "dashboard", "mail", "export", "print", "document", "output",
            "workbook",
        ),
        best_for=("pdf",),
        positional=("title",),
        browse={"path": Browse("new"), "workbook": Browse("new")},
    )  # fmt: skip
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        **PageNode.credential_fields,
        **BucketNode.credential_fields,
    }
    is_repeatable: ClassVar[bool] = True
    matches_ids: ClassVar[bool] = True
    knows_senders: ClassVar[bool] = True
    reads_markdown: ClassVar[bool] = True
    free_text_fields: ClassVar[Sequence[str]] = ("title",)

    text: Text = code_field(title="Introduction", language="markdown")
    columns: int = Field(default=2, ge=1, le=4, title="Sections per row")
    rows: int = Field(default=50, ge=1, le=5000, title="Maximum rows per table")
    decimal: Literal[".", ","] = Field(default=".", title="Number format")
    formats: ColumnFormats = Field(default=[], title="Column formats")
    pdf: bool = Field(default=False, title="Also save as PDF")
    path: Text = text_field(
        title="File",
        description="For example, reports/sales-{date}. If empty, the title is used, and a job "
        "writes only to the folder of its run.",
    )
    wait: float = Field(
        default=30,
        ge=0,
        le=86_400,
        title="Wait",
        description="Seconds to wait for missing sections.",
    )
    units: dict[str, str] = Field(
        default={}, title="Units", description="The unit of each number, by its title."
    )
    totals: bool = Field(default=False, title="Total row")
    total_columns: ColumnNames = Field(default=[], alias="totalColumns", title="Columns to add up")
    workbook: Text = text_field(
        title="Workbook", description="An Excel file to write as well, such as sales.xlsx."
    )
    sheets_by: Text = Field(
        default="",
        alias="sheetsBy",
        title="One sheet per",
        description="A column. The workbook gets a sheet for each of its values.",
    )
    format_charts: bool = Field(
        default=False,
        alias="formatCharts",
        title="Format charts too",
        description="The charts on the page use the column formats. A workbook's always do.",
    )

    allow_partial: bool = Field(
        default=False,
        alias="allowPartial",
        title="Allow a partial report",
        description="Write and send it even if a step before it has failed.",
    )

    @field_validator("workbook")
    @classmethod
    def _check_workbook(cls, path: str) -> str:
        ending = re.search(r"\.[a-z]+$", path.strip().lower())
        if ending and ending[0] != _WORKBOOK_SUFFIX:
            raise ValueError(f"A workbook cannot be a {ending[0]} file. End its name in .xlsx.")
        return path

    @model_validator(mode="after")
    def _check_options(self) -> Self:
        if self.sheets_by and not self.workbook.strip():
            raise ValueError('"One sheet per" needs a workbook. Name one, such as sales.xlsx.')
        if self.format_charts and not self.formats:
            raise ValueError('"Format charts too" has no formats to use. Add a column format.')
        return self

    @property
    def heading(self) -> str:
        return self.title or self.name or "Report"

    @property
    def _names_files(self) -> bool:
        return bool(self.path.strip() or self.workbook.strip())

    def written_targets(self) -> Iterable[tuple[str, str]]:
        page = (self.path, "") if self.path.strip() else ("the report", self.title)
        return [page, (self.workbook, "")] if self.workbook.strip() else [page]

    @property
    def outlasts_batches(self) -> bool:
        """Whether it is a live page, which a form's submissions update for all its viewers."""
        return bool(self.url)

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Return the page's warnings, and errors for inputs that it cannot show."""
        notes: list[str] = []
        names: list[str] = []
        columns: list[str] = []
        for arrival in arrivals:
            try:
                part = part_of(self, arrival.msg, arrival.node, arrival.name)
            except ExpressionError as error:
                notes.append(f"{arrival.name or 'A part'}: {error}")
                continue
            notes += part.warnings
            names += part.number_names or ()
            columns += list(part.table.frame.columns) if part.table else []
        # a format can apply to any section, so its row offers more than one table's columns
        choices = list(dict.fromkeys(names))
        offers = {f"formats.{at}.column": choices for at in range(len(self.formats))}
        if self.totals:
            offers["totalColumns"] = choices
        if columns:
            offers["sheetsBy"] = list(dict.fromkeys(columns))
        return Preview(notes=summarize(notes), offers=offers)

    def reach(self) -> Reach:
        """Return its page and its workbook, if the form names them."""
        paths = [_stem(self) + PAGE_SUFFIX] if self.path.strip() else []
        paths += ["".join(_split_workbook(self.workbook))] if self.workbook.strip() else []
        return Reach(write=[path for path in paths if "://" not in path])

    def start(self, ctx: Context) -> Receive:
        """Collect sections for the file, the live page, or both."""
        self._check_access()
        import_in_background("pandas")
        collector = SectionCollector(self, ctx)
        if not self.url or _ends_when_idle(ctx):
            return collector.take
        from vgd_kernel.features.tables.reports.live_report import LiveReport

        live = LiveReport(self, ctx)
        self._serve_page(ctx, live.broadcast.serve)

        async def write(msg: Message) -> None:
            try:
                await collector.take(msg)
            except FlowError as error:
                ctx.error(error, msg)

        def take(msg: Message) -> None:
            live.take(msg)
            if self._names_files or self.pdf or any(platform(ctx).wire_counts):
                ctx.spawn(write(msg))

        return take


def _render(
    layout: Layout, parts: Sequence[Part], warnings: Sequence[str], time_s: float
) -> tuple[dict[str, Any], str]:
    """Return the view and the HTML file that show these parts."""
    from vgd_kernel.features.tables.reports.html_file import page_html
    from vgd_kernel.features.tables.reports.layout import view_of  # optional

    tiles = [tile for part in parts for tile in part.tiles]
    warnings = [*warnings, *(warning for part in parts for warning in part.warnings)]
    view = view_of(tiles, warnings, layout)
    return view, page_html(view, datetime.datetime.fromtimestamp(time_s, datetime.UTC).astimezone())


def _render_workbook(
    node: Report, view: dict[str, Any], parts: Sequence[Part], redacts: bool, step: str
) -> tuple[bytes, list[str]]:
    try:
        from vgd_kernel.features.tables.reports.workbook.book import workbook_of  # optional
    except ImportError as error:
        raise FlowError(f"Cannot create the workbook. {import_failure(error, 'tables')}") from None
    return workbook_of(node, view, parts, redacts=redacts, step=step)


def _replace_workbook(data: bytes, name: str, old: Path, path: Path) -> list[str]:
    """Write the replacement for ``old`` to ``path``, unless that deletes the sheets of others."""
    from vgd_kernel.features.tables.formats.xlsx.own_sheets import refuse_foreign_sheets  # heavy

    refuse_foreign_sheets(old, data, name)
    path.write_bytes(data)
    return []


def _ends_when_idle(ctx: Context) -> bool:
    """Return whether the run is a job's or like it, so that nobody could open its page."""
    try:
        ctx.service(EndsWhenIdle)
    except PlatformError:
        publishing = ctx.service(Publishing)  # type: ignore[type-abstract]  # by protocol
        return publishing.run_folder is not None
    return True


class SectionCollector:
    """Collects the sections of one report node, and writes its page.

    A round is complete when every connected node has sent a section. If the wait times out first,
    the page reuses sections of the previous round and shows a warning. In a batch, a failed input
    holds back the page until that input has sent again.
    """

    def __init__(self, node: Report, ctx: Context) -> None:
        self._node, self._ctx = node, platform(ctx)
        self._publishing = ctx.service(Publishing)  # type: ignore[type-abstract]  # by protocol
        self._place = located(ctx, "write")
        self._older: dict[tuple[str, ...], Part] = {}
        self._fresh: dict[tuple[str, ...], Part] = {}
        self._timer: Timer | None = None
        self._is_complete = False
        self._lock = asyncio.Lock()
        self._round = ""
        self._steps: Message = {}
        self._counts: dict[tuple[str, ...], int] = {}
        self._failed: dict[str, str] = {}  # the failed node, by the sender that it leads to
        self._is_failing = False  # the batch with that failure is still running
        self._ctx.on_any_error(self._note_error)

    async def take(self, msg: Message) -> None:
        if "reset" in msg:
            self._older, self._fresh = {}, {}
            return
        gaps = received_gaps(self._ctx, msg) if self._node.totals else {}
        sender = str(msg.pop(SENDER, ""))
        if not self._is_failing or "error" in msg:  # a catch branch takes the failed one's place
            self._failed.pop(sender, None)
        name = dict(self._ctx.senders).get(sender, "")
        roles = self._roles_of(sender, msg)
        async with self._lock:
            part = await asyncio.to_thread(
                part_of, self._node, msg, sender, name, roles, is_for_file=True
            )
            if gaps and hasattr(msg["payload"], "itertuples"):
                await self._check_totals(part, msg, gaps)
            self._add(part, msg)
        wires = [id for id, _ in self._ctx.senders]
        silent = set(wires) - {part.sender for part in self._fresh.values()}
        if silent:
            due = len(set(wires))
            self._ctx.status("blue", "ring", f"{due - len(silent)} of {due} sections")
            if self._ctx.is_batch_step and self._ctx.batch is None:
                return  # the other sections are not late: they come with a form's submission
        if self._timer is None or not (silent or self._is_complete):  # a stream never postpones it
            self._stop_timer()
            self._is_complete = not silent
            delay_s = self._node.wait if silent and not self._failed_node() else SETTLE_S
            self._timer = self._ctx.after(delay_s, self._end_wait, msg)

    async def _check_totals(self, part: Part, msg: Message, gaps: Gaps) -> None:
        """Refuse a total that a step would refuse, and hold back the page that lacks it."""
        from vgd_kernel.features.tables.steps.join_gaps import check_column_sums  # imports pandas

        names = part.summed_names or ()
        try:
            with numbered_by(jumps_of(part.sender, msg)):
                await asyncio.to_thread(check_column_sums, msg["payload"], gaps, names)
        except FlowError:
            self._hold_back([part.sender], self._ctx.id, msg)
            raise

    def _roles_of(self, sender: str, msg: Message) -> ColumnRoles | None:
        """Return the roles of a table's columns. A stream of numbers is spared the search."""
        if isinstance(msg.get("payload"), str | int | float):
            return None
        return input_roles(self._ctx).get(sender)

    def _note_error(self, node: str, msg: Message | None) -> None:
        ctx = self._ctx
        if self._node.allow_partial or node == ctx.id or not ctx.is_in_batch:
            return
        upstream = ctx.upstream()
        if senders := [id for id in upstream[ctx.id].senders if node in leading_to(upstream, id)]:
            self._hold_back(senders, node, msg or {})

    def _hold_back(self, senders: Sequence[str], failed: str, msg: Message) -> None:
        self._failed |= dict.fromkeys(senders, failed)
        self._is_failing = True
        self._stop_timer()
        self._timer = self._ctx.after(SETTLE_S, self._end_wait, {"_msgid": msg.get("_msgid")})

    def _failed_node(self) -> str:
        """Return a node of a batch that has failed or could not start, or an empty string."""
        if self._node.allow_partial or not self._ctx.is_in_batch:
            return ""
        upstream = self._ctx.upstream()
        failed = (id for id in upstream if upstream[id].is_left_out or id in self._failed.values())
        return next(failed, "")

    def _end_wait(self, last: Message) -> None:
        self._ctx.spawn(self._end_round(last))  # to `is_working`, a firing timer is queued work

    async def _end_round(self, last: Message) -> None:
        """Publish the page, unless a batch's step may still send its section, or has failed."""
        ctx = self._ctx
        may_wait = (self._is_failing or not self._is_complete) and ctx.is_in_batch
        if may_wait and ctx.is_working(ctx.upstream().keys() - {ctx.id}):
            self._stop_timer()
            self._timer = ctx.after(SETTLE_S, self._end_wait, last)
            return
        self._is_failing = False
        if failed := self._failed_node():
            self._stop_timer()
            self._older, self._fresh = self._older | self._fresh, {}
            ctx.status("grey", "ring", "not run: an earlier node failed")
            ctx.log(f'This step did not run, because "{ctx.label_of(failed)}" failed.')
        else:
            await self._publish(last)

    def _stop_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = None

    def _add(self, part: Part, msg: Message) -> None:
        """Store a section, replacing an earlier message's with the same sender and topic."""
        if self._round != msg.get("_msgid"):
            self._round, self._counts = str(msg.get("_msgid")), {}
        kind = (part.sender, str(msg.get("topic") or ""), part.tiles[0].kind)
        self._counts[kind] = self._counts.get(kind, 0) + 1
        key = (*kind, str(self._counts[kind]))
        if key not in self._fresh:
            check_room(len(self._fresh))
        self._fresh[key] = part
        self._steps = step_results((self._steps, msg))

    async def _publish(self, last: Message) -> None:
        ctx, msg = self._ctx, {"_msgid": last.get("_msgid")}
        async with self._lock:
            self._stop_timer()
            senders, fresh = list(ctx.senders), self._fresh
            if not fresh:
                return
            silent = dict(senders).keys() - {part.sender for part in fresh.values()}
            older = {key: part for key, part in self._older.items() if part.sender in silent}
            warnings = [_missing_warning(senders, silent, has_older=bool(older))] if silent else []
            for warning in warnings:
                ctx.log(warning, level="warn")
            msg |= self._steps
            self._older, self._fresh, self._steps = older | fresh, {}, {}
            order = {id: at for at, (id, _) in enumerate(senders)}
            parts = sorted(self._older.values(), key=lambda part: order.get(part.sender, 0))
            unused = unused_formats(self._node, parts) + unused_totals(self._node, parts)
            for warning in [] if silent else unused:
                ctx.log(warning, level="warn")  # for the author, not for the page's readers
            submission = submission_of(ctx)
            has_visitors = bool(submission or self._node.url)
            if has_visitors:
                parts = [part.redacted() for part in parts]
            try:
                view, html = await asyncio.to_thread(
                    _render, layout_of(self._node, ctx), parts, warnings, ctx.time()
                )
                if self._node.workbook.strip():  # first, since it may refuse to replace a file
                    msg["workbook"] = await self._write_workbook(view, parts, redacts=has_visitors)
                location, path = await self._write(PAGE_SUFFIX, html.encode(errors="replace"))
                if submission:
                    submission.reports[ctx.id] = view
                elif path is None:
                    ctx.display({"text/plain": location})
                else:
                    link = {"path": str(path), "name": path.name, "title": view["title"]}
                    ctx.display({REPORT_MIME: link, "text/plain": f"{path.name}"})
                msg |= {"topic": view["title"], "payload": html, "filename": location}
                if self._node.pdf:
                    ctx.status("blue", "ring", "printing")
                    pdf = await asyncio.to_thread(self._publishing.to_pdf, html)
                    msg["pdf"], _ = await self._write(PDF_SUFFIX, pdf)
            except VgdError as error:
                ctx.status("red", "ring", error.seen[:80])
                ctx.error(error, msg)
                return
        ctx.status("yellow" if warnings else "green", "dot", counted(len(parts), "part"))
        ctx.send(msg)

    async def _write_workbook(
        self, view: dict[str, Any], parts: Sequence[Part], *, redacts: bool
    ) -> str:
        """Write the workbook, and return its path or URL."""
        ctx = self._ctx
        ctx.status("blue", "ring", "writing the workbook")
        stem, suffix = _split_workbook(expand_path(self._node.workbook, ctx.env, ctx.time()))
        data, warnings = await asyncio.to_thread(
            _render_workbook, self._node, view, parts, redacts, f"{ctx.run_name}/{ctx.id}"
        )
        for warning in warnings:
            ctx.log(warning, level="warn")
        location, _ = await self._write(suffix, data, stem)
        return location

    async def _write(self, suffix: str, data: bytes, stem: str = "") -> tuple[str, Path | None]:
        """Write the file where the form says, and among the results of a job or submission.

        Args:
            stem: Its path without the suffix, if that is not the page's.

        Returns:
            Its path or URL, and a local file with the data if there is one.
        """
        node, folder = self._node, self._publishing.run_folder
        if submission := submission_of(self._ctx):
            folder = submission.folder
        is_named = bool(stem or node.path.strip())
        typed = _split_workbook(node.workbook)[0] if stem else _stem(node)
        stem = stem or expand_path(_stem(node), self._ctx.env, self._ctx.time())
        is_remote = "://" in stem

        def store() -> tuple[str, Path | None]:
            if is_remote:
                url = self._upload(stem + suffix, data)
                own = Path(url.rpartition("/")[2])
            elif stem:
                own = Path(self._place(str(Path(stem + suffix).expanduser()))).absolute()
            elif folder is None or node.path.strip():
                own = default_file(self._ctx.service, _slug(node.heading) + suffix, "write")
            else:
                own = Path(_slug(node.heading) + suffix)
            has_own_file = not is_remote and (is_named or folder is None)
            places = [own] if has_own_file else []
            if submission:
                places.append(submission.download_path(own.name, self._ctx.id))
            elif folder is not None:
                places.append(folder / own.name)
            for place in places:
                try:
                    with self._publishing.replacing(place) as path:
                        if place == own and suffix.lower() == _WORKBOOK_SUFFIX:
                            _replace_workbook(data, own.name, own, path)
                        else:
                            path.write_bytes(data)
                except OSError as error:
                    raise FlowError(f"Could not write {place}: {error.strerror}.") from None
            if (is_remote or has_own_file) and (recorder := recorder_of(self._ctx)):
                recorder.wrote(url if is_remote else str(own), "replace", template=typed + suffix)
            return url if is_remote else str(places[0]), next(iter(places), None)

        return await asyncio.to_thread(store)

    def _upload(self, url: str, data: bytes) -> str:
        """Store a file in a bucket, and return its URL for messages. It blocks."""
        from vgd_kernel.features.tables.formats.buckets import upload, upload_bytes  # heavy
        from vgd_kernel.features.tables.formats.sources import without_secrets

        options = Options(storage=self._node.storage(), guard=guard_of(self._ctx.service))
        try:
            if url.lower().endswith(_WORKBOOK_SUFFIX):
                store = partial(_replace_workbook, data, without_secrets(url))
                upload(store, url, options, is_update=True)
            else:
                upload_bytes(data, url, options)
        except OSError as error:
            raise FlowError(f"Could not write {without_secrets(url)}: {error}.") from None
        return without_secrets(url)


def _missing_warning(
    senders: Sequence[tuple[str, str]], silent: Set[str], *, has_older: bool
) -> str:
    names = ", ".join(f'"{name}"' if name else "a node" for id, name in senders if id in silent)
    outcome = (
        "the section from the previous report was reused" if has_older else "its section is missing"
    )
    return f"No data was received from {names}; {outcome}."


def _stem(node: Report) -> str:
    return re.sub(r"(?i)(\.report)?\.(html?|pdf)$", "", node.path.strip())


def _split_workbook(path: str) -> tuple[str, str]:
    """Return a workbook's path without its suffix, and the suffix, which it gets if it has none."""
    path, length = path.strip(), len(_WORKBOOK_SUFFIX)
    has_suffix = len(path) > length and path.lower().endswith(_WORKBOOK_SUFFIX)
    return (path[:-length], path[-length:]) if has_suffix else (path, _WORKBOOK_SUFFIX)


def _slug(title: str) -> str:
    return re.sub(r"[\W_]+", "-", title.lower()).strip("-")[:60] or "report"
