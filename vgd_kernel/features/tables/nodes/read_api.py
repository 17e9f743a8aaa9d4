"""The read api node: reads all pages of a JSON API into a DataFrame."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, ClassVar, Literal, Self

from pydantic import Field

from vgd_kernel.features.tables.preview import Arrival, FieldError, NeedsRunError, Preview
from vgd_kernel.features.tables.steps.sources import read_at_start
from vgd_kernel.features.tables.steps.table import SOURCE_COLOR
from vgd_kernel.features.tables.steps.type_fields import TYPE_LABELS, TypeOfColumn
from vgd_kernel.model import Context, NodeSpec, Phrase, Receive, code_field, text_field
from vgd_kernel.model.fields import Text, checked
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FiresOn
from vgd_kernel.toolkit.python.libraries import import_in_background
from vgd_kernel.toolkit.runtime.path_templates import DATE, SINCE, Lookup
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach, hosts_named
from vgd_kernel.toolkit.security.redaction import conceal
from vgd_kernel.toolkit.units.times import Seconds

if TYPE_CHECKING:
    from vgd_kernel.features.tables.api_client.requests import Send

_PAGING = {
    "auto": "Automatic: Link header or next URL",
    "link": "Link header",
    "next": "Next URL in the response",
    "page": "Page number",
    "offset": "Offset",
    "cursor": "Cursor",
    "none": "One page only",
}
_PAGED = {"paging": [name for name in _PAGING if name != "none"]}


class ReadApi(NodeWithCredentials):
    """Reads all pages of a JSON API into a table.

    The **URL**, the query parameters and the body can contain `{date}`, `{date-1}` and `${name}`.
    Nested objects become columns such as `user.name`. Strings stay text, except ISO dates and
    times; times with an offset become UTC.

    **Pagination** follows a Link header or a next URL automatically. For page numbers, offsets and
    cursors, choose the kind. Paths have dots, as in `meta.next`. The path `data.-1.id` is the ID of
    the last record, and `header:NAME` is a cursor in a header. An empty page that links to another
    does not end the read, up to 50 in a row.

    If the API says that records are missing, the step fails. **Accept a partial read** makes that a
    warning, for totals that are estimates. The step also warns if the only page has a round size
    such as 1,000; choose **One page only** to confirm that this is all.

    Rate limits, HTTP 5xx and lost connections are retried, after as long as the server asks for,
    up to an hour. Any other error fails the step, and no rows are sent on. The variables
    `https_proxy` and `no_proxy` apply. In a sandbox, every host needs a grant.

    **Credentials**: a token is sent as a bearer token, or in **Token header**; a user and password
    use basic authentication. Credentials and headers go only to the server in the URL.

    **Incremental load**: a job remembers the newest value of a column such as `updated_at` once its
    whole run has succeeded, and its next run gets only new and changed records. Other runs read
    everything from **Start value**, and remember nothing. `{since}` or `{since:%Y-%m-%d %H:%M}`
    puts that value into a filter in the URL, a parameter or the body. **Look-back** reads a period
    before it again, for records that arrive late; the first run after you lengthen it may repeat
    records. The job also remembers the columns and their types. Another token or login does not
    reset the watermark.

    In a scheduled notebook, `flow.run(wait=True)` advances the watermark, and `output()` only reads
    from it. A sandboxed notebook has none. A retry reads the same range as the failed attempt.

    **Input**: optional. Without a wire, the node reads when the flow starts. With an empty **URL**
    it reads `msg.url`.

    **Output**: a DataFrame in `payload`.
    """

    spec = NodeSpec(
        type="read api",
        category="data",
        roles=("input",),
        color=SOURCE_COLOR,
        icon="globe",
        summary=(Phrase("{url}[, since {since}]"),),
        reaches="network",
        guarded=True,
        button="press",
        gives={"payload": ("table",)},
        keeps=True,
        modules=("pandas", "pyarrow"),
        extra="tables",
        form={
            "url": hint(),
            "params": hint(widget="pairs"),
            "records": hint(widget="guessed", labels={"$": "the whole response"}),
            "paging": hint(labels=_PAGING),
            "nextPath": hint(when={"paging": ["next"]}),
            "pageParam": hint(when={"paging": ["page"]}, half=True),
            "firstPage": hint(when={"paging": ["page"]}, half=True),
            "offsetParam": hint(when={"paging": ["offset"]}),
            "cursorPath": hint(when={"paging": ["cursor"]}, half=True),
            "cursorParam": hint(when={"paging": ["cursor"]}, half=True),
            "types": hint(),
            "types.column": hint(widget="column", table="result", half=True),
            "types.type": hint(widget="guessed", labels=TYPE_LABELS, half=True),
            "since": hint(widget="column", table="result", section="Incremental load"),
            "sinceParam": hint(section="Incremental load"),
            "sinceStart": hint(section="Incremental load"),
            "lookback": hint(section="Incremental load"),
            "totalPath": hint(when=_PAGED, section="Last page"),
            "hasMorePath": hint(when=_PAGED, section="Last page"),
            "maxPages": hint(when=_PAGED, section="Last page"),
            "allowPartial": hint(section="Last page"),
            "headers": hint(widget="pairs", section="Request"),
            "tokenHeader": hint(section="Request"),
            "body": hint(section="Request"),
            "pageRetries": hint(section="Request", half=True),
            "timeout_s": hint(section="Request", half=True),
        },
        tags=("rest", "json", "pagination", "incremental", "graphql", "dlt", "input", "source"),
        best_for=("pagination", "incremental"),
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        "token": "password",
        "user": "text",
        "password": "password",
    }
    always_returns: ClassVar[bool] = True
    is_repeatable: ClassVar[bool] = True
    waits_after_steps: ClassVar[bool] = True
    reports_load: ClassVar[bool] = True  # a job's log shows its info lines

    url: Text = text_field(title="URL")
    params: dict[str, Text | int | float] = Field(default={}, title="Query parameters")
    records: Text = text_field(
        title="Records", description="The path of the list in the response, such as data.items."
    )
    paging: Literal["auto", "link", "next", "page", "offset", "cursor", "none"] = Field(
        default="auto", title="Pagination"
    )
    next_path: Text = text_field(alias="nextPath", title="Path of the next URL")
    page_param: Text = text_field(
        alias="pageParam", title="Page parameter", description="Default: page."
    )
    first_page: int = Field(default=1, ge=0, alias="firstPage", title="First page")
    offset_param: Text = text_field(
        alias="offsetParam", title="Offset parameter", description="Default: offset."
    )
    cursor_path: Text = text_field(
        alias="cursorPath",
        title="Path of the cursor",
        description="Such as meta.next_cursor, or header:NAME.",
    )
    cursor_param: Text = text_field(
        alias="cursorParam", title="Cursor parameter", description="Default: cursor."
    )
    types: list[TypeOfColumn] = Field(default=[], title="Column types")
    since: Text = text_field(
        title="Watermark column",
        description="A job loads only what is new by this column, such as updated_at.",
    )
    since_param: Text = text_field(
        alias="sinceParam",
        title="Watermark parameter",
        description="Sends the newest loaded value to the API. Or put {since} into a filter.",
    )
    since_start: Text = text_field(
        alias="sinceStart", title="Start value", description="Where the first load begins."
    )
    lookback: Seconds = Field(
        default=0,
        ge=0,
        allow_inf_nan=False,
        title="Look-back (s)",
        description="Reads this period before the watermark again. For numbers, it is their unit.",
    )
    total_path: Text = text_field(
        alias="totalPath", title="Path of the total", description="The number of all records."
    )
    has_more_path: Text = text_field(alias="hasMorePath", title='Path of the "has more" flag')
    max_pages: int = Field(
        default=10_000,
        ge=1,
        alias="maxPages",
        title="Page limit",
        description="The step fails if the API has more pages.",
    )
    allow_partial: bool = Field(
        default=False,
        alias="allowPartial",
        title="Accept a partial read",
        description="Only warns if the API says that records are missing. A watermark passes them.",
    )
    headers: dict[str, Text] = Field(default={}, title="Headers")
    token_header: Text = text_field(
        alias="tokenHeader",
        title="Token header",
        description="Such as X-API-Key. Leave empty to send a bearer token.",
    )
    body: str = code_field(title="JSON body", language="json", description="It is sent with POST.")
    page_retries: int = Field(default=4, ge=0, alias="pageRetries", title="Retries per page")
    timeout_s: float = Field(default=60, gt=0, le=86_400, title="Timeout per page (s)")

    @checked
    def _check_fields(self) -> Self:
        if self.paging == "cursor" and not self.cursor_path:
            raise ValueError("cursorPath: Enter the path of the cursor, such as meta.next_cursor.")
        if self.paging == "next" and not self.next_path:
            raise ValueError("nextPath: Enter the path of the next URL, such as links.next.")
        if (self.since_param or self.since_start or self.lookback) and not self.since:
            raise ValueError("since: Choose the watermark column, such as updated_at.")
        request = f"{self.url} {self.body} {self.params} {self.headers}"
        if self.since and not self.since_start and SINCE.search(request):
            raise ValueError(
                "sinceStart: {since} needs a value for the first load, such as 2026-01-01."
            )
        if self.since and DATE.search(request):
            raise ValueError(
                "since: A watermark and {date} both select the records of a run. Use only one."
            )
        return self

    def credential_headers(self) -> dict[str, str]:
        """Return the headers that carry the credentials.

        Raises:
            FieldError: The token is missing.
        """
        token, user, password = (self._credentials[name] for name in self.credential_fields)
        headers = {}
        if user or password:
            conceal(encoded := b64encode(f"{user}:{password}".encode()).decode())
            headers["authorization"] = f"Basic {encoded}"
        if self.token_header:
            if not token:
                text = f'The header "{self.token_header}" needs a token under Credentials.'
                raise FieldError(text, field="tokenHeader")
            headers[self.token_header.lower()] = token
        elif token:
            headers["authorization"] = f"Bearer {token}"
        return headers

    def is_source(self) -> bool:
        return True

    def listens_or_repeats(self) -> bool:
        return False

    def ignores_message(self) -> bool:
        return bool(self.url)

    def fires_on(self) -> FiresOn:
        return "start" if self.url else "input"

    def reach(self) -> Reach:
        return Reach(hosts=hosts_named(self.url))

    def preview(
        self, arrivals: Sequence[Arrival], send: Send | None = None, env: Lookup | None = None
    ) -> Preview:
        """Return the first page. The caller passes ``send`` once the user has approved the URL."""
        from vgd_kernel.features.tables.api_client.reader import preview_first_page

        if send is None or env is None or not self.url:
            raise NeedsRunError("Enter a URL to preview its first page.")
        return preview_first_page(self, send, env)

    def start(self, ctx: Context) -> Receive:
        """Read one table at a time."""
        from vgd_kernel.features.tables.api_client.reader import ApiReader

        import_in_background("pandas")
        receive = ctx.parallel(ApiReader(self, ctx).read, at_once=1)
        if self.url:
            read_at_start(ctx, receive, "reading the API")
        return receive
