"""``vgd job``: what it asks of a server, what it prints, and its exit codes."""

import json
import time
from unittest.mock import Mock

import pytest

from vgd_kernel.cli.main import main
from vgd_kernel.features.jobs.client import JobCalls
from vgd_kernel.model import installed
from vgd_kernel.model.errors import ServerError
from vgd_kernel.services.client import Client
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import place_of

RUN = {
    "id": "r1", "state": "failed", "scheduled": 0.0, "started": 0.0, "finished": 2.5, "attempt": 2,
    "cause": "schedule", "error": "no network",
}  # fmt: skip
JOB = {
    "id": "a" * 16, "name": "daily", "target": "report.ipynb", "paused": False, "next_run": 0.0,
    "trigger": {"kind": "interval", "every_s": 900.0}, "last_run": RUN,
}  # fmt: skip


class Server:
    """Remembers what it is asked, and knows two jobs of one name and one of another."""

    def __init__(self):
        self.asked = []
        self.run = dict(RUN)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        return None

    def jobs(self):
        return [JOB, {**JOB, "id": "b" * 16, "name": "twin"}, {**JOB, "id": "c", "name": "twin"}]

    find_job = JobCalls.find_job

    def runs(self, _):
        return [{**RUN, "state": "running", "finished": None, "error": ""}, RUN]

    def retry_warnings(self, _, *, run, due_time):
        return ["A later run has succeeded."] if run == "old" else []

    def job_form(self, _):
        return {"parameters": [{"name": "zip", "kind": "str"}]}

    def wait_run(self, *_, timeout_s):
        return self.run

    def run_log(self, job, run, *, after):
        text = "one\ntwo\n"[after:]
        return {"text": text, "next": after + len(text)}

    def __getattr__(self, name):
        def ask(*given, **named):
            self.asked.append((name, *given, *([named] if named else [])))
            return self.run if "run" in name else JOB

        return ask


@pytest.fixture
def server(monkeypatch):
    server = Server()
    monkeypatch.setattr("vgd_kernel.features.jobs.cli.job.server", lambda: server)
    return server


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("arguments", "trigger"),
    [
        ([], {"kind": "none"}),
        (["--cron", "0 6 * * *", "--timezone", "Europe/Berlin"],
         {"kind": "cron", "cron": "0 6 * * *", "timezone": "Europe/Berlin"}),
        (["--every", "1.5h"], {"kind": "interval", "every_s": 5400.0}),
        (["--every", "45s", "--into", "day"],
         {"kind": "interval", "every_s": 45.0, "parameter": "day"}),
        (["--cron", "@daily"], {"kind": "cron", "cron": "@daily"}),
        (["--at", "2036-07-01 06:00", "--timezone", "Europe/Berlin"],
         {"kind": "once", "at": "2036-07-01T06:00:00+02:00", "timezone": "Europe/Berlin"}),
        (["--at", "2036-01-01T00:00Z"], {"kind": "once", "at": "2036-01-01T00:00Z"}),
        (["--after", "daily", "--when", "end"],
         {"kind": "job", "job": "a" * 16, "when": "end"}),
        (["--file", "*.csv", "--into", "n"], {"kind": "file", "path": "*.csv", "parameter": "n"}),
        (["--topic", "a/#"], {"kind": "topic", "topic": "a/#"}),
    ],
)  # fmt: skip
def test_a_job_is_added_with_its_trigger(server, arguments, trigger):
    assert main(["job", "add", "report.ipynb", *arguments]) == 0
    ((_, target, fields),) = server.asked
    assert target.endswith("/report.ipynb")
    assert fields["trigger"] == trigger


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "arguments",
    [
        ["--into", "day"],
        ["--when-busy", "wait"],
        ["--timezone", "UTC", "--file", "*.csv"],
        ["--when", "success", "--every", "1h"],
        ["--catch-up", "once", "--after", "daily"],
    ],
)
def test_an_option_without_effect_is_refused(server, capsys, arguments):
    assert main(["job", "add", "report.ipynb", *arguments]) == 2
    assert f"{arguments[0]} has no effect" in capsys.readouterr().err
    assert server.asked == []


def test_a_job_without_a_trigger_can_be_added_paused(server):
    assert main(["job", "add", "report.ipynb", "--paused"]) == 0
    ((_, _, fields),) = server.asked
    assert fields["paused"] is True


@pytest.mark.parametrize(("state", "code"), [("succeeded", 0), ("failed", 1)])
def test_a_backfill_shows_its_times_and_how_it_ended(server, capsys, state, code):
    times = [{"due_time": "first", "action": "run"}, {"due_time": "second", "action": "succeeded"}]
    status = {"id": "b1", "state": state, "first": "first", "last": "first", "counts": {state: 1}}
    server.backfill = lambda *_, **__: {"times": times, "warnings": [], "backfill": status}
    assert main(["job", "backfill", "daily", "--from", "2026-01-01"]) == code
    printed = capsys.readouterr().out
    assert "second  skip: already succeeded" in printed
    assert f"1 {state}" in printed


def test_a_job_with_a_file_trigger_says_what_it_watches(server, capsys):
    server.create_job = lambda *_, **__: {**JOB, "watches": "/srv/in/*.csv"}
    assert main(["job", "add", "report.ipynb", "--file", "in/*.csv"]) == 0
    assert "The job watches /srv/in/*.csv" in capsys.readouterr().err


def test_parameters_are_json_or_text_and_fields_have_units(server):
    arguments = ["-p", "days=7", "-p", "city=Oslo", "--timeout", "10m", "--notify", "log"]
    arguments += ["--on", "site=x", "--keep", "5"]
    assert main(["job", "add", "report.ipynb", *arguments]) == 0
    fields = server.asked[0][2]
    assert fields["parameters"] == {"days": 7, "city": "Oslo"}
    assert (fields["timeout_s"], fields["notify"]) == (600.0, [{"to": "log"}])
    assert (fields["placement"], fields["keep"]) == ({"labels": {"site": "x"}}, {"runs": 5})


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("typed", "value"),
    [
        ("False", False), ("True", True), ("None", None), ("null", None), ("1e3", 1000.0),
        (".5", 0.5), ("[1, 2]", [1, 2]), ("['a']", ["a"]), ('"7"', "7"), ("007", "007"),
        ("Köln", "Köln"), ("a=b", "a=b"), ("", ""), ("NaN", "NaN"), ("3,5", "3,5"),
    ],
)  # fmt: skip
def test_values_have_the_spellings_of_papermill_and_of_json(server, typed, value):
    assert main(["job", "run", "daily", "--no-wait", "-p", f"x={typed}"]) == 0
    read = server.asked[0][2]["x"]
    assert read == value
    assert type(read) is type(value)


def test_a_number_typed_for_a_text_is_sent_as_it_was_typed(server, capsys):
    def run_job(id, values, *, resume, due_time):
        server.asked.append(values)
        return {**RUN, "warnings": ["a slip?"]}

    known = [{"name": "version", "kind": "str"}, {"name": "n", "kind": ""}]
    server.run_job, server.job_form = run_job, lambda target: {"parameters": known}
    assert main(["job", "run", "daily", "--no-wait", "-p", "version=1.10", "-p", "n=2"]) == 0
    assert server.asked == [{"version": "1.10", "n": 2}]
    assert capsys.readouterr().err == "vgd: warning: a slip?\n"
    assert main(["job", "run", "daily", "--no-wait", "-p", 'version=["a"]']) == 0
    assert server.asked[1] == {"version": '["a"]'}
    assert 'is a string, so it gets ["a"] as text' in capsys.readouterr().err


def test_none_is_text_only_if_the_server_refuses_it(server):
    def run_job(id, values, **_):
        server.asked.append(values)
        if values["zip"] is None:
            raise ServerError("expected str", status=400)
        return RUN

    server.run_job = run_job
    assert main(["job", "run", "daily", "--no-wait", "-p", "zip=None"]) == 0
    assert server.asked == [{"zip": None}, {"zip": "None"}]


@pytest.mark.parametrize(
    ("is_terminal", "answer", "options", "is_started"),
    [
        (False, "n", [], True),
        (True, "", [], False),
        (True, "y", [], True),
        (True, "n", ["--yes"], True),
    ],
)
def test_a_retry_of_an_old_run_warns_and_asks_only_at_a_terminal(
    server, capsys, monkeypatch, is_terminal, answer, options, is_started
):
    for stream in ("stdin", "stdout"):
        monkeypatch.setattr(f"sys.{stream}.isatty", lambda: is_terminal)
    monkeypatch.setattr("builtins.input", lambda _: answer)
    code = main(["job", "run", "daily", "--no-wait", "--resume", "old", *options])
    assert (code, bool(server.asked)) == (0 if is_started else 1, is_started)
    assert "vgd: warning: A later run has succeeded." in capsys.readouterr().err


def test_a_job_can_be_unsafe_to_repeat_and_its_runs_show_interruptions(server, capsys):
    assert main(["job", "add", "report.ipynb", "--on-interrupt", "fail"]) == 0
    assert server.asked[0][2]["on_interrupt"] == "fail"
    server.runs = lambda _: [{**RUN, "error": "", "interruption": "The server stopped."}]
    assert main(["job", "runs", "daily"]) == 0
    assert "The server stopped." in capsys.readouterr().out


def test_the_list_says_when_a_job_runs_and_how_its_last_run_ended(server, capsys):
    assert main(["job", "list"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert lines[0].split() == ["ID", "NAME", "TARGET", "WHEN", "NEXT", "LAST"]
    assert "report.ipynb  every 15 min  1970-01-01" in lines[1]
    assert "failed 1970-01-01" in lines[1]
    assert lines[1].count(f" {time.localtime(0).tm_zone}") == 2
    assert main(["job", "list", "--json"]) == 0
    assert json.loads(capsys.readouterr().out.splitlines()[0]) == JOB


def test_the_list_shows_the_warning_of_a_last_run_that_has_succeeded(server, capsys):
    job = JOB | {"last_run": RUN | {"state": "succeeded", "error": "", "warning": "Rows differ."}}
    server.jobs = lambda: [job, JOB | {"name": "other"}]
    assert main(["job", "list"]) == 0
    out, err = capsys.readouterr()
    assert "succeeded 1970-01-01" in out
    assert err == "vgd: warning: job daily: its last run has a warning: Rows differ.\n"
    assert main(["job", "list", "--json"]) == 0
    out, err = capsys.readouterr()
    assert (json.loads(out.splitlines()[0]), err) == (job, "")


def test_a_run_that_is_waited_for_gives_the_exit_code(server, capsys):
    assert main(["job", "run", "daily", "-p", "n=2"]) == 1
    assert server.asked == [("run_job", "a" * 16, {"n": 2}, {"resume": "", "due_time": ""})]
    line = capsys.readouterr().out.splitlines()[1]
    assert "2.5 s  2    schedule  no network" in line
    assert main(["job", "run", "daily", "--no-wait"]) == 0
    server.run["state"] = "succeeded"
    assert main(["job", "run", "daily"]) == 0


@pytest.mark.parametrize(
    ("verb", "asked"),
    [
        ("pause", ("pause_job", "a" * 16)),
        ("resume", ("resume_job", "a" * 16)),
        ("rm", ("remove_job", "a" * 16)),
        ("cancel", ("cancel_run", "a" * 16, "r1")),
    ],
)
def test_a_verb_is_one_request(server, verb, asked):
    assert main(["job", verb, "daily"]) == 0
    assert server.asked == [asked]


def test_the_log_is_printed_whole_with_the_reason_of_a_failure(server, capsys):
    assert main(["job", "logs", "daily"]) == 0
    assert capsys.readouterr() == ("one\ntwo\n", "vgd: failed: no network\n")


@pytest.mark.parametrize(
    ("name", "text"),
    [("none", "Job 'none' was not found"), ("twin", "2 jobs are named 'twin'")],
)
def test_a_name_that_is_none_or_several_is_refused(server, name, text, capsys):
    assert main(["job", "run", name]) == 2
    assert text in capsys.readouterr().err
    assert server.asked == []


def test_a_wrong_time_or_parameter_is_named(server, capsys):
    with pytest.raises(SystemExit):
        main(["job", "add", "a.ipynb", "--every", "often"])
    assert (
        "'often' is not a valid duration; expected a value such as 90s" in capsys.readouterr().err
    )
    assert main(["job", "add", "a.ipynb", "-p", "days"]) == 2
    assert "Use NAME=VALUE" in capsys.readouterr().err


def test_waiting_for_a_run_outlasts_a_change_of_the_leader(monkeypatch):
    answers = [ServerError("the leader is gone", status=503), {"state": "succeeded"}]
    monkeypatch.setattr("vgd_kernel.features.jobs.client.ASK_AGAIN_S", 0)
    monkeypatch.setattr(Client, "_call", Mock(side_effect=answers))
    with Client("http://127.0.0.1/", "") as client:
        assert client.wait_run("job", "run") == {"state": "succeeded"}


def test_only_the_secrets_moved_out_of_the_flow_that_the_server_lacks_are_sent(
    server, tmp_path, monkeypatch
):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path))
    store, file = SecretStore(tmp_path / "secrets", installed()), tmp_path / "a.flow.json"
    store.set("typed", {"url": "typed into the form"})
    typed = {"id": "typed", "type": "notify", "vgd": {"secrets": ["url"]}}
    literal = [{"id": id, "type": "notify", "credentials": {"url": id}} for id in ("new", "known")]
    new, known = store.extract(literal, file)
    file.write_text(json.dumps([typed, new, known]))
    server.secrets = lambda: [{"node": place_of(known), "names": ["url"]}]
    assert main(["job", "add", str(file)]) == 0
    assert server.asked[:-1] == [("set_secrets", place_of(new), {"$exact": "", "url": "new"})]


def test_recording_pandas_is_sent_only_if_it_is_asked_for(server):
    assert main(["job", "add", "report.ipynb"]) == 0
    assert main(["job", "add", "report.ipynb", "--record-pandas"]) == 0
    assert [fields.get("record_pandas") for _, _, fields in server.asked] == [None, True]
