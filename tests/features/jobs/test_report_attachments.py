"""A report goes out by mail, through a real mail server, to people who have no account."""

import asyncio
import email
import email.policy
import io
import re

import nbformat
import pytest
from aiosmtpd.smtp import SMTP
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output
from pypdf import PdfReader

from vgd_kernel.features.jobs import report_attachments
from vgd_kernel.features.jobs.model import FieldError, Job, JobRun, Keep, Notify
from vgd_kernel.features.jobs.notifier import Notifier, notices
from vgd_kernel.features.jobs.report_attachments import attach_report
from vgd_kernel.features.jobs.run_page import PLOTLY, notebook_page
from vgd_kernel.features.jobs.run_report import RunReport
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import NoticeTable, RunTable
from vgd_kernel.features.jobs.validation import JobValidator
from vgd_kernel.features.tables.reports import pdf
from vgd_kernel.services.store import Store

RUN = JobRun(
    id="r", job="j", state="succeeded", scheduled=0, finished=1, folder="runs/r",
    output="runs/r/weekly.ipynb", files=("runs/r/süd.csv",), results={"units": 295},
)  # fmt: skip


def job_with(**notify):
    notices = (Notify(**{"to": "mailto:board@plant.example", **notify}),)
    return Job(id="j", name="Woche", target="a.ipynb", owner="ada", created=0, notify=notices)


def notebook(*outputs):
    cells = [new_markdown_cell("# Sales"), new_code_cell("secret = 1", outputs=list(outputs))]
    return nbformat.writes(new_notebook(cells=cells)).encode()


@pytest.fixture
def root(tmp_path):
    (tmp_path / "runs/r").mkdir(parents=True)
    (tmp_path / RUN.output).write_bytes(notebook(new_output("stream", text="295 units")))
    (tmp_path / RUN.files[0]).write_bytes(b"n\n1\n")
    return tmp_path


class Mailbox:
    def __init__(self):
        self.mails = asyncio.Queue()

    async def handle_DATA(self, server, session, envelope):  # noqa: N802 - aiosmtpd's name
        self.mails.put_nowait(
            email.message_from_bytes(envelope.content, policy=email.policy.default)
        )
        return "250 OK"


@pytest.mark.asyncio
@pytest.mark.needs("chromium")
async def test_a_success_is_mailed_with_owner_hub_link_and_report(root):
    job, mailbox = job_with(on=["success"], attach=["html", "pdf", "tables"]), Mailbox()
    store, sessions = Store(root / "state"), []
    store[JobTable].put(job, due=None)
    store[RunTable].add(RUN)
    store[RunTable].end(RUN, Keep(), notices=notices(job, RUN, None))

    def converse():
        sessions.append(SMTP(mailbox, hostname="localhost"))
        return sessions[-1]

    async with await asyncio.get_running_loop().create_server(converse, "127.0.0.1", 0) as server:
        settings = ScheduleSettings(
            mail_server=f"smtp://127.0.0.1:{server.sockets[0].getsockname()[1]}",
            public_url="https://hub.plant.example/",
            space_name="@plant",
        )
        notifier = Notifier(store[NoticeTable], settings, None, root)
        await notifier.send_pending()
        await asyncio.gather(*notifier._tasks.values())
        await asyncio.gather(
            *(each._handler_coroutine for each in sessions), return_exceptions=True
        )
    store.close()
    mail = mailbox.mails.get_nowait()
    assert mail["Subject"] == "The job Woche of ada succeeded"
    assert {
        "Owner: ada",
        "Hub: https://hub.plant.example/",
        "Report: https://hub.plant.example/services/vgd/reports/@plant/j?run=r",
        "units: 295",
    } <= set(mail.get_body().get_content().splitlines())
    files = {part.get_filename(): part.get_payload(decode=True) for part in mail.iter_attachments()}
    assert list(files) == ["Woche.pdf", "Woche.html", "süd.csv"]
    assert "295 units" in PdfReader(io.BytesIO(files["Woche.pdf"])).pages[0].extract_text()
    assert files["süd.csv"] == b"n\n1\n"


def test_a_success_after_a_failure_is_told_once():
    failed = RUN.model_copy(update={"state": "failed"})
    assert [n.on for n in notices(job_with(on=["success", "recovery"]), RUN, failed)] == [
        "recovery"
    ]
    assert [n.on for n in notices(job_with(on=["success"]), RUN, failed)] == ["success"]
    assert list(notices(job_with(), RUN, RUN)) == []


@pytest.mark.exhaustive
def test_what_cannot_be_attached_is_named_and_the_page_stands_in_for_the_pdf(root, monkeypatch):
    monkeypatch.setattr(pdf, "BROWSERS", ())
    monkeypatch.setattr(report_attachments, "MAX_BYTES", 10_000)
    (root / RUN.files[0]).write_bytes(b"1\n" * 6000)
    attachments, remarks = attach_report(RunReport(root, "Woche", RUN), "Woche", ["pdf", "tables"])
    assert [each.name for each in attachments] == ["Woche.html"]
    assert [remark.partition(" is not attached")[0] for remark in remarks] == [
        "Woche.pdf",
        "süd.csv",
    ]


def test_a_link_in_the_folder_of_a_run_is_no_file_of_its_report(root):
    (root / "private.csv").write_text("x")
    (root / RUN.files[0]).unlink()
    (root / RUN.files[0]).symlink_to(root / "private.csv")
    assert RunReport(root, "Woche", RUN).files() == {}


def test_the_page_of_a_notebook_has_its_figures_and_no_code():
    figure = {PLOTLY: {"data": [{"name": "</script>"}], "layout": {}}}
    error = new_output("error", ename="E", evalue="", traceback=["secret = 1"])
    page = notebook_page("a < b", notebook(new_output("display_data", figure), error)).decode()
    head, _, body = page.rpartition("<main>")
    assert "<title>a &lt; b</title>" in head
    assert "plotly.js v" in head
    assert '{"name": "\\u003c/script>"}' in body
    assert "secret" not in body


@pytest.mark.parametrize("notify", [{"to": "log"}, {"on": ["failure"]}])
def test_attachments_that_nobody_would_get_are_refused(root, notify):
    with pytest.raises(FieldError) as refused:
        JobValidator(root).check(job_with(attach=["pdf"], **notify), 0)
    assert refused.value.problems[0][0] == "notify.0.attach"


def test_a_report_leaves_out_what_tags_remove_or_hide():
    def cell(tag):
        printed = new_output("stream", name="stdout", text=f"output of {tag}")
        return new_code_cell(f"code of {tag}", outputs=[printed], metadata={"tags": [tag]})

    spellings = [f"{verb}{dash}" for verb in ("remove", "hide") for dash in "-_"]
    hidden = [cell(start + part) for start in spellings for part in ("cell", "output", "stdout")]
    note = new_markdown_cell("output of a note", metadata={"tags": ["remove-input"]})
    cells = [*hidden, note, cell("remove_input"), cell("remove-outliers")]
    page = notebook_page("", nbformat.writes(new_notebook(cells=cells)).encode()).decode()
    shown = re.findall(r"(?:output|code) of [\w-]+", page)
    assert shown == ["output of remove_input", "output of remove-outliers"]
