"""The form node: serves a page with fields, and runs the following steps for each submission."""

from functools import partial

from pydantic import Field, field_validator

from vgd_kernel.features.tables.reports.pages.fields import FormField
from vgd_kernel.features.tables.reports.pages.form_runs import run_submission
from vgd_kernel.features.tables.reports.pages.page_node import PageNode
from vgd_kernel.features.tables.steps.table import SOURCE_COLOR
from vgd_kernel.model import Context, Label, NodeSpec, Phrase, Receive, code_field, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FiresOn

_TYPES = {
    "text": "Text",
    "number": "Number",
    "date": "Date",
    "choice": "Choice",
    "checkbox": "Checkbox",
    "table": "Table file",
    "file": "Any file",
    "bytes": "Any file, as bytes",
}
_ENTRIES = ["text", "number", "date", "choice"]
_UPLOADS = ["table", "file", "bytes"]


class FormSource(PageNode):
    """Serves a web form, and sends one message for each submission.

    The following steps run as a batch, one submission at a time. The visitor then sees their
    *report*, and can download what *write table* has written. Other machines need a **Password** or
    **Public**.

    Table, SQL and notebook steps may take until the form's timeout, and *sql* has no default row
    limit. In a deployment, all steps run on the form's worker, and only a live report may also get
    messages from another one.

    **Output**: `payload` has the values by name, or the upload if there is exactly one file field.
    An uploaded table is read as by *read table*, and any other file is bytes. Several table files
    are appended, and several other files are a list. A checkbox is true or false. `msg.params` has
    the values without the files, which steps take as `env("name")`, `${name}` or, in *sql*,
    `:name`. `msg.uploads` has the names of the uploaded files, by field. Files that you write to
    `msg.download_folder` become downloads.
    """

    spec = NodeSpec(
        type="form",
        category="data",
        color=SOURCE_COLOR,
        icon="pencil",
        inputs=0,
        roles=("starts batches", "public"),
        reaches="nothing",
        labels=(Label("{title}"),),
        summary=(Phrase("form at {url}"),),
        modules=("pandas", "plotly", "pyarrow", "markdown_it"),
        extra="tables",
        form={
            "title": hint(half=True),
            "url": hint(half=True),
            "fields": hint(),
            "fields.name": hint(half=True),
            "fields.type": hint(labels=_TYPES, half=True),
            "fields.label": hint(half=True),
            "fields.default": hint(when={"type": [*_ENTRIES, "checkbox"]}, half=True),
            "fields.choices": hint(widget="texts", when={"type": ["choice"]}),
            "fields.required": hint(when={"type": [*_ENTRIES, *_UPLOADS]}),
            "fields.multiple": hint(when={"type": _UPLOADS}),
            "text": hint(),
            "public": hint(),
            "max_upload_mb": hint(section="Limits", half=True),
            "per_minute": hint(section="Limits", half=True),
            "timeout_s": hint(section="Limits"),
        },
        tags=("form trigger", "upload", "survey", "web page"),
        positional=("title",),
    )

    url: Text = text_field("/form", title="URL", description="The path of the page.")
    fields: list[FormField] = Field(default=[], title="Fields")
    text: Text = code_field(title="Introduction", language="markdown")
    max_upload_mb: float = Field(default=20, gt=0, le=500, title="Maximum upload (MB)")
    per_minute: int = Field(default=30, ge=1, title="Submissions per minute")
    timeout_s: float = Field(default=600, gt=0, title="Timeout (seconds)")

    @field_validator("fields")
    @classmethod
    def _check_names(cls, fields: list[FormField]) -> list[FormField]:
        names = {field.name for field in fields}
        if "" in names or len(names) < len(fields):
            raise ValueError("a different name for each field")
        return fields

    @property
    def free_text_names(self) -> list[str]:
        """The names of the fields in which a visitor can enter anything."""
        return [field.name for field in self.fields if field.type == "text"]

    def fires_on(self) -> FiresOn:
        return "events"

    def start(self, ctx: Context) -> Receive:
        """Serve the form; a message from code or from a test case passes through."""
        from vgd_kernel.features.tables.reports.pages.form_page import FormPage

        if not self.url:
            raise FlowError("The form has no URL. Enter a path such as /orders.")
        self._check_access()
        page = FormPage(
            self.title or self.name or "Form",
            self.text,
            self.fields,
            run=partial(run_submission, self, ctx),
            spawn=ctx.spawn,
            max_upload_mb=self.max_upload_mb,
            per_minute=self.per_minute,
        )
        ctx.on_close(page.close)
        self._serve_page(ctx, page.serve)
        return ctx.send
