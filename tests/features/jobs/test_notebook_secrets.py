"""A notebook job's secrets are in the secret store, and in none of the files of its runs."""

import html
import json
from types import SimpleNamespace

import nbformat
import pandas as pd
import pytest
from servers import run_platform
from vgd_server.viewers import Mask

from vgd_kernel import secret
from vgd_kernel.features.jobs.model import FieldError, JobRun
from vgd_kernel.features.jobs.outside_values import refusal_of
from vgd_kernel.features.jobs.run_report import RunReport
from vgd_kernel.features.jobs.running.masking import masked
from vgd_kernel.features.jobs.running.notebook_process import _at_line, _line
from vgd_kernel.features.jobs.running.server_jobs import _unmasked
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.features.jobs.validation import JobValidator, read_job, stored_parameters
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore

SECRETS = {
    "db_password": 'Zq7"pä\\ss word', "pin_secret": 471_108, "PGPASSWORD": "Zq7abc",
    "db": {"host": "plant", "password": "Zq7-nested"}, "url": "mysql://ada:Zq7-in-url@plant",
    "dsn": "Server=plant;Password=Zq7-in-dsn;",
}  # fmt: skip
PLAIN = {"site": "north", "use_token": True, "sort_key": "day", "commit": "0a1b" * 10}


def write(folder, *sources, kernel="python3"):
    sources = ("db_password = ''\npin_secret: int = 0", *sources)
    notebook = nbformat.v4.new_notebook(cells=list(map(nbformat.v4.new_code_cell, sources)))
    notebook.cells[0].metadata["tags"] = ["parameters"]
    notebook.metadata["kernelspec"] = {"name": kernel, "display_name": "Python"}
    nbformat.write(notebook, folder / "weekly.ipynb")


@pytest.fixture
def checks(tmp_path):
    write(tmp_path)
    return JobValidator(tmp_path, SecretStore(tmp_path / "secrets", installed()))


def job(**parameters):
    return read_job({"id": "1", "created": 0, "target": "weekly.ipynb", "parameters": parameters})


def test_parameters_are_stored_and_return_with_their_types(checks):
    stored = checks.check(job(**SECRETS | PLAIN | {"pin_secret": "471108"}), 0)
    assert {k: v for k, v in stored.parameters.items() if "${secret:" not in str(v)} == PLAIN
    assert checks.run_values(stored.parameters) == SECRETS | PLAIN
    assert checks.check(stored, 0) == stored
    assert not any(
        "secret:" in each for each in checks.parameter_warnings(stored, stored.parameters)
    )


def test_a_reference_works_only_for_its_own_parameter(checks):
    reference = checks.values(job(), SECRETS)["db_password"]
    others = {"site": reference, "rows": {"db_password": reference}}
    assert checks.run_values(checks.values(job(), others)) == others
    with pytest.raises(FieldError, match="expected int"):
        checks.values(job(), {"pin_secret": reference})


def test_a_lost_secret_fails_the_run(checks, tmp_path):
    values = checks.values(job(), {"db_password": "Zq7abc"})
    (tmp_path / "secrets/secrets.json").unlink()
    with pytest.raises(FlowError, match="no value for db_password"):
        checks.run_values(checks.values(job(), values))


def test_a_named_secret_is_read_or_the_error_says_how_to_store_it(tmp_path, monkeypatch):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path))
    with pytest.raises(PlatformError, match="vgd secret set warehouse"):
        secret("warehouse")
    SecretStore(tmp_path / "secrets", installed()).set("warehouse", {"value": "Zq7-named"})
    assert secret("warehouse") == "Zq7-named"


@pytest.mark.integration
@pytest.mark.asyncio
@pytest.mark.parametrize("kernel", ["python3", "vgd"])
async def test_a_run_gets_its_secrets_and_leaves_none_behind(tmp_path, monkeypatch, kernel):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.delenv("PYTEST_CURRENT_TEST")  # ipykernel would not capture subprocesses
    write(
        tmp_path,
        f"import json, os, vgd_kernel as vgd\nvalues = {{k: globals()[k] for k in {[*SECRETS]}}}",
        "print(db_password, values, named := vgd.secret('warehouse'))\n"
        "os.system(f'echo {named} {PGPASSWORD}')\nvalues",
        "open('got.txt', 'w').write(json.dumps([values, named]))",
        "if site == 'south': raise ValueError(f'refused {url} {named}')",
        kernel=kernel,
    )
    async with run_platform(tmp_path) as platform:
        platform.secrets.set("warehouse", {"value": "Zq7-named"})
        schedule = platform[Schedule]
        made = await schedule.create({"target": "weekly.ipynb", "parameters": SECRETS | PLAIN})
        for site in ("north", "south"):
            run = await schedule.run_now(made.id, {"site": site})
            await schedule.wait(run.id, timeout_s=100)
        failed, succeeded = await schedule.runs(made.id)
    assert (succeeded.state, succeeded.error) == ("succeeded", "")
    assert "ValueError: refused mysql://ada:[secret]@plant [secret]" in failed.error
    assert "See the log or the executed copy" in failed.error  # a guest can open only the log
    got = tmp_path / "got.txt"
    assert json.loads(got.read_text()) == [SECRETS, "Zq7-named"]
    assert b"[secret]" in RunReport(tmp_path, "weekly", succeeded).page()
    assert 'db_password = \\"[secret]\\"' in (tmp_path / succeeded.output).read_text()
    files = [file for file in tmp_path.rglob("*") if file.is_file() and file != got]
    marks = (b"Zq7-", b"Zq7abc", b"ss word", b": 471108", b"= 471108")
    assert [file for file in files if any(mark in file.read_bytes() for mark in marks)] == []


@pytest.mark.exhaustive_after(1)
@pytest.mark.starts("python")  # the run may begin before the platform stops
@pytest.mark.asyncio
@pytest.mark.parametrize("target", ["weekly.ipynb", "weekly.flow.json"])
async def test_a_trigger_passes_a_secret_by_reference(tmp_path, target):
    write(tmp_path)
    tab = {"id": "tab", "type": "tab", "env": [{"name": "db_password", "type": "str"}]}
    (tmp_path / "weekly.flow.json").write_text(json.dumps([tab]))
    trigger = {"kind": "topic", "topic": "keys", "parameter": "db_password"}
    async with run_platform(tmp_path) as platform:
        made = await platform[Schedule].create({"target": target, "trigger": trigger})
        await platform[Schedule].trigger_topic("keys", "Zq7-event")
        (run,) = await platform[Schedule].runs(made.id)
        assert "Zq7" not in str(run)
        assert platform.secrets.resolve_variables(run.parameters) == {"db_password": "Zq7-event"}


@pytest.mark.exhaustive_after(1)
@pytest.mark.asyncio
@pytest.mark.parametrize("value", ["${secret:db}", "$(HOME)", {"city": ["in ${API_KEY}"]}])
async def test_a_message_that_names_a_secret_or_variable_starts_no_run(tmp_path, value):
    tab = {"id": "tab", "type": "tab", "env": [{"name": "city", "type": "str"}]}
    (tmp_path / "weekly.flow.json").write_text(json.dumps([tab]))
    trigger = {"kind": "topic", "topic": "cities", "parameter": "city"}
    async with run_platform(tmp_path) as platform:
        made = await platform[Schedule].create({"target": "weekly.flow.json", "trigger": trigger})
        await platform[Schedule].trigger_topic("cities", value)
        (run,) = await platform[Schedule].runs(made.id)
    assert run.state == "skipped"
    assert "would replace with a variable or a secret" in run.error


@pytest.mark.parametrize(
    ("target", "parameters"),
    [
        ("weekly.ipynb", {"line": "echo ${HOME}"}),
        ("weekly.flow.json", {"payload": "echo ${HOME}"}),
        ("weekly.flow.json", {"title": "Revenue $(000)"}),
    ],
)
def test_text_that_no_run_replaces_is_accepted(target, parameters):
    assert refusal_of(target, parameters) == ""


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("value", ['Zq7p@ss w\\rd&"x', "Zq7Tr0ub&dor'3<", "Zq7" + "f3a9c1d2" * 8])
def test_a_secret_is_masked_where_a_table_escapes_or_shortens_it(value):
    table, mask = pd.DataFrame({"k": [value, "north"]}), Mask()
    mask.learn({"password": value})
    for text in (repr(table), table._repr_html_()):
        hidden = (
            masked(text, [value]) + mask.redact_known(text) + mask.redact_known(html.escape(text))
        )
        assert "Zq7" not in hidden
        assert hidden.count("north") == 3


def test_a_chained_error_names_the_line_of_the_cell():
    frames = ["File a.py:239\n--> 239 connect()", "Cell In[2], line 4\n----> 4 post()"]
    assert _line(SimpleNamespace(traceback=frames)) == ", line 4 (post())"


def test_a_shortened_line_or_status_shows_no_part_of_a_secret():
    value, mask = "Zq7" + "a1b2c3d4" * 5, Mask()
    mask.learn({"headers": {"Shop": value}})
    assert mask.redact_known(value[:32] + "...") == "[secret]..."
    for indent in range(80):
        line = _at_line(1, f"get('{'a' * indent}', headers={{'Shop': '{value}'}})")
        assert "Zq" not in mask.redact_known(line)


@pytest.mark.asyncio
async def test_a_new_server_masks_a_replaced_key_in_the_error_of_an_older_run(tmp_path):
    write(tmp_path)
    (tmp_path / "old").mkdir()
    write(tmp_path / "old", 'SERVICE_KEY = "Zq7nbcode2WsX4eDc"')
    error = "ValueError: refused Zq7nbcode2WsX4eDc"
    async with run_platform(tmp_path) as platform:
        id = (await platform[Schedule].create({"target": "weekly.ipynb"})).id
        old = JobRun(id="a", job=id, scheduled=1, state="failed", folder="old", error=error)
        new = JobRun(id="b", job=id, scheduled=2, state="succeeded")
        platform.store[RunTable].add_all([old, new])
        for names in ([id], []):  # the job's runs, and the calendar
            (mask := Mask()).refresh(platform, names)
            assert mask.redact_known(error) == "ValueError: refused [secret]"


SIGNED = "http://plant/a?k=Zq7-signed"
FETCH = "import vgd_kernel as vgd\nvgd.result('url', 'http://plant/a?k=' + vgd.secret('signer'))"


def write_load(folder):
    sources = ("url = ''\nresults = {}", "print(url, results, file=open('got.txt', 'a'))\nurl")
    notebook = nbformat.v4.new_notebook(cells=list(map(nbformat.v4.new_code_cell, sources)))
    notebook.cells[0].metadata["tags"] = ["parameters"]
    notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "Python"}
    nbformat.write(notebook, folder / "load.ipynb")


@pytest.mark.integration
@pytest.mark.asyncio
async def test_a_secret_in_a_result_reaches_the_next_step_and_job(tmp_path, monkeypatch):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    write(tmp_path, FETCH)
    write_load(tmp_path)
    flow = [
        {"id": "t", "type": "tab"},
        {"id": "a", "z": "t", "type": "notebook", "notebook": "weekly.ipynb", "wires": [["b"]]},
        {"id": "b", "z": "t", "type": "notebook", "notebook": "load.ipynb", "wires": [[]]},
    ]
    (tmp_path / "steps.flow.json").write_text(json.dumps(flow))
    async with run_platform(tmp_path) as platform:
        platform.secrets.set("signer", {"value": "Zq7-signed"})
        schedule = platform[Schedule]
        first = await schedule.create({"target": "steps.flow.json"})
        trigger = {"kind": "job", "job": first.id, "parameter": "results"}
        second = await schedule.create({"target": "load.ipynb", "trigger": trigger})
        await schedule.run_now(first.id, {})
        for made in (first, second):
            await schedule.wait((await schedule.runs(made.id))[0].id, timeout_s=100)
            assert [(run.state, run.error) for run in await schedule.runs(made.id)] == [
                ("succeeded", "")
            ]
        (run,) = await schedule.runs(first.id)
    assert "=== load.ipynb\n--- cell 1" in (tmp_path / run.folder / "log.txt").read_text()
    assert run.results == {"url": "http://plant/a?k=[secret]"}
    assert _unmasked(run.model_dump(), "steps") == {"url": SIGNED}  # as a job node gets it
    with pytest.raises(FlowError, match="result 'url' of job \"steps\" contains a secret"):
        _unmasked(run.model_dump() | {"id": "another"}, "steps")
    got = tmp_path / "got.txt"
    assert got.read_text() == f"{SIGNED} {{}}\n {{'url': '{SIGNED}'}}\n"
    files = [file for file in tmp_path.rglob("*") if file.is_file() and file != got]
    assert [file for file in files if b"Zq7-" in file.read_bytes()] == []


def test_a_flow_job_s_parameter_with_a_secret_s_name_is_stored_whatever_it_holds(tmp_path):
    store, values = SecretStore(tmp_path, installed()), {"db_password": 'a&b"c<9>', "site": "n"}
    stored = stored_parameters(store, tmp_path / "gone.flow.json", values)
    assert stored["db_password"].startswith("${secret:")
    assert {name: store.resolve(text) for name, text in stored.items()} == values
