"""Email against a real SMTP server: what readers get, who is refused, and where passwords go."""

import gzip
import json

import pytest
from mail_server import PASSWORD, mail_server
from nbformat.v4 import new_code_cell, new_notebook, new_output
from private_authority import server_context
from waiting import until

from vgd_kernel.features.jobs import mail
from vgd_kernel.features.jobs.delivery import Notification, NotificationSender
from vgd_kernel.features.jobs.run_page import notebook_page, results_page
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.model.errors import PeerError, PlatformError

pytestmark = pytest.mark.exhaustive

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


def send(mailbox, text="text", files=(), to="a@plant.example"):
    attachments = [mail.Attachment(*each) for each in files]
    settings = ScheduleSettings(mail_server=mailbox.url)
    assert mail.send_by_smtp(settings, mail.Mail(to, "subject", text, attachments)) == []
    return mailbox.mails[-1][1], mailbox.envelopes[-1]


def test_a_confirmation_may_take_longer_than_a_command(mailbox, monkeypatch):
    timeouts, read = [], mail._Client.getreply

    def getreply(client):
        return (timeouts.append(client.sock.gettimeout()), read(client))[1]

    monkeypatch.setattr(mail._Client, "getreply", getreply)
    send(mailbox)
    assert timeouts[-3:] == [20, 600, 20]  # DATA, the content, QUIT


def test_a_failure_after_the_confirmation_does_not_count(mailbox):
    async def refuse(*_):
        return "421 shutting down"

    mailbox.handle_QUIT = refuse
    send(mailbox)


@pytest.mark.asyncio
async def test_an_email_that_is_never_confirmed_is_not_sent_again(mailbox, monkeypatch, caplog):
    monkeypatch.setattr(mail, "CONTENT_TIMEOUT_S", 0.05)
    mailbox.delay_s, mailbox.replies = 600, {"late@a.example": ["450 greylisted"]}
    sender = NotificationSender(ScheduleSettings(mail_server=mailbox.url), None, waits_s=(0,) * 5)
    to, reasons = "mailto:now@a.example,late@a.example", []
    assert not await sender.deliver(Notification(to, "subject", "text", "", {}), reasons.append)
    await until(lambda: len(mailbox.mails) >= 2)
    assert sorted(to for to, _ in mailbox.mails) == [["late@a.example"], ["now@a.example"]]
    assert len({message["Message-ID"] for _, message in mailbox.mails}) == 1
    assert "The email to now@a.example may have been delivered" in reasons[-1]
    assert "may not have been notified" in caplog.text


def test_the_id_of_an_email_passes_through_a_relay():
    sent = mail.Mail("a@plant.example", "subject", "text", [mail.Attachment("a", b"1")], id="0f")
    assert mail.MailBody(**sent.to_json()).to_mail() == sent


def test_only_a_loopback_relay_needs_no_trusted_certificate(tmp_path, monkeypatch):
    with mail_server(tls_context=server_context(tmp_path), require_starttls=True) as box:
        send(box)
        monkeypatch.setattr(mail, "is_loopback", lambda host: False)
        with pytest.raises(PeerError, match="CERTIFICATE_VERIFY_FAILED"):
            send(box)
    assert box.logins == [PASSWORD]


def test_attachments_are_labeled_as_what_they_are(mailbox):
    files = {
        "a.csv.gz": (gzip.compress(b"a\n1\n"), "application/gzip", None),
        "a.csv": ("Köln\n".encode(), "text/csv", "utf-8"),
        "excel.csv": ("Köln".encode("utf-8-sig"), "text/csv", "utf-8"),
        "wide.txt": ("Köln".encode("utf-16"), "text/plain", "utf-16"),
        "western.csv": ("Köln\n".encode("cp1252"), "text/csv", None),
        "long.eml": (b"Subject: a\n\n" + b"a" * 999, "application/octet-stream", None),
    }
    message, _ = send(mailbox, files=[(name, file[0]) for name, file in files.items()])
    assert files == {
        part.get_filename(): (
            part.get_payload(decode=True), part.get_content_type(), part.get_content_charset(),
        )
        for part in message.iter_attachments()
    }  # fmt: skip


@pytest.mark.parametrize("word", ["Cologne", "Köln"])
def test_an_attached_email_arrives_unchanged(mailbox, word):
    email = f"Subject:\n\t{'long ' * 30}\n\n{word}\n.\nFrom here\n".encode()
    message, envelope = send(mailbox, files=[("a.eml", email)])
    (part,) = message.iter_attachments()
    assert part.get_content_type() == "message/rfc822"
    assert part["Content-Transfer-Encoding"] == ("7bit" if word.isascii() else "8bit")
    assert email.replace(b"\n", b"\r\n") in envelope.content
    assert ("BODY=8BITMIME" in envelope.mail_options) != word.isascii()


@pytest.mark.parametrize("has_8bit", [True, False])
def test_8_bit_text_is_declared_or_encoded(has_8bit):
    with mail_server(decode_data=not has_8bit) as box:
        email = "Subject: a\n\nKöln".encode()
        message, envelope = send(box, "Grüße\nFrom Köln", [("a.eml", email)])
    assert message.get_body().get_content().splitlines() == ["Grüße", "From Köln"]
    assert ("BODY=8BITMIME" in envelope.mail_options) == has_8bit
    assert envelope.original_content.isascii() != has_8bit


def test_an_international_address_needs_a_server_that_supports_it(mailbox):
    _, envelope = send(mailbox, to="jörg@plant.example")
    assert envelope.rcpt_tos == ["jörg@plant.example"]
    assert "SMTPUTF8" in envelope.mail_options
    with mail_server(enable_SMTPUTF8=False) as box, pytest.raises(PeerError, match="SMTPUTF8 not"):
        send(box, to="jörg@plant.example")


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
