"""Email against a real SMTP server: what readers get, who is refused, and where passwords go."""

import json

import pytest
from mail_server import PASSWORD, mail_server
from nbformat.v4 import new_code_cell, new_notebook, new_output
from waiting import until

from vgd_kernel.features.jobs import mail
from vgd_kernel.features.jobs.delivery import Notification, NotificationSender
from vgd_kernel.features.jobs.run_page import notebook_page, results_page
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.model.errors import PlatformError

CODE = "connect(password='in-the-code')"
TRACEBACK = (
    f'Traceback (most recent call last):\n  File "<cell>", line 1, in <module>\n    {CODE}\n'
    "    ^^^^^^^\nOSError: no route\n"
)


@pytest.fixture
def mailbox():
    with mail_server() as box:
        yield box


@pytest.mark.asyncio
async def test_readers_get_no_code_and_the_owner_learns_who_was_refused(
    begin, runner, finished, store, mailbox, caplog
):
    to = "mailto:board@plant.example,gone@plant.example"
    mailbox.replies["gone@plant.example"] = ["550 no such user"]
    runner.error = TargetError(f"cell 2, line 1 ({CODE}): OSError: no route")
    runner.ends.set()
    schedule = await begin(settings=ScheduleSettings(mail_server=mailbox.url))
    notify = [{"to": to, "on": ["failure", "success"], "attach": ["html"]}]
    job = await schedule.create({"target": "report.ipynb", "notify": notify})
    await schedule.run_now(job.id)
    (run,) = await finished(schedule, job)
    await until(lambda: "was not notified" in caplog.text)
    ((recipients, message),) = mailbox.mails
    assert recipients == ["board@plant.example"]
    assert message["Subject"] == "The job report failed"
    assert "in-the-code" not in message.get_content()
    refusal = "The mail server refused gone@plant.example: 550 no such user"
    assert store[RunTable].get(run.id).undelivered == {to: refusal}
    assert refusal in (await schedule.log(job.id, run.id))["text"]
    assert refusal in caplog.text


@pytest.mark.asyncio
async def test_only_recipients_that_were_refused_temporarily_are_tried_again(mailbox):
    mailbox.replies = {"late@a.example": ["450 greylisted"] * 2, "gone@a.example": ["550 gone"]}
    courier = NotificationSender(ScheduleSettings(mail_server=mailbox.url), None, waits_s=(0,) * 5)
    to, reasons = "mailto:now@a.example,late@a.example,gone@a.example", []
    assert not await courier.deliver(Notification(to, "subject", "text", "", {}), reasons.append)
    assert [recipients for recipients, _ in mailbox.mails] == [
        ["now@a.example"],
        ["late@a.example"],
    ]
    assert ["late@" in reason for reason in reasons] == [True, True, False]
    assert reasons[-1] == "The mail server refused gone@a.example: 550 gone"


def test_a_password_goes_to_another_machine_without_tls_only_by_setting(mailbox, monkeypatch):
    monkeypatch.setattr(mail, "is_loopback", lambda host: False)
    message = mail.Mail("a@plant.example", "subject", "text")
    with pytest.raises(PlatformError, match=r"does not offer TLS.*VGD_MAIL_ALLOW_PLAINTEXT"):
        mail.send_by_smtp(ScheduleSettings(mail_server=mailbox.url), message)
    assert mailbox.logins == mailbox.mails == []
    mail.send_by_smtp(ScheduleSettings(mail_server=mailbox.url, mail_allow_plaintext=True), message)
    assert mailbox.logins == [PASSWORD]


def test_a_malformed_address_of_the_server_is_not_quoted():
    settings = ScheduleSettings(mail_server="smtp://reports:pass/word@mail.plant.example")
    with pytest.raises(PlatformError, match="not a valid URL") as error:
        mail.send_by_smtp(settings, mail.Mail("a@plant.example", "subject", "text"))
    assert "pass/" not in str(error.value)


@pytest.mark.parametrize(
    "text",
    [
        TRACEBACK,
        repr(TRACEBACK),
        TRACEBACK.replace("\n", "\r\n").replace('"<cell>"', '\x1b[35m"<cell>"\x1b[0m'),
        f"step.py:3: UserWarning: OSError: no route\n  {CODE}\n",
    ],
    ids=["plain", "repr", "terminal", "warning"],
)
def test_a_traceback_that_was_printed_or_recorded_loses_its_code(text):
    shown = new_output("display_data", {"text/plain": text})
    cell = new_code_cell("pass", outputs=[new_output("stream", text=f"17 pumps\n{text}"), shown])
    printed = notebook_page("weekly", json.dumps(new_notebook(cells=[cell])).encode()).decode()
    assert "17 pumps" in printed
    for page in (printed, results_page("weekly", {"caught": {"stack": text}})):
        assert "OSError: no route" in page
        assert "in-the-code" not in page
