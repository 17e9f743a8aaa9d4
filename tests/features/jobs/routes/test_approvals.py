"""A job runs what somebody with the right to schedule has approved."""

import json

import pytest
from rest_server import ECHO, OneWorker
from servers import start_platform
from tornado.httpclient import HTTPClientError

from vgd_kernel.features.jobs.approvals import ApprovalConflictError, Approvals, ApprovalTable
from vgd_kernel.features.jobs.service import Schedule

ROLES = {"ed": "editor", "olga": "operator"}


def saying(text):
    return [{**entry, "payload": text} if entry["id"] == "in" else entry for entry in ECHO]


def notebook(code):
    cell = {"cell_type": "code", "id": "a", "metadata": {}, "source": code, "outputs": [],
            "execution_count": None}  # fmt: skip
    kernel = {"name": "python3", "display_name": "Python", "language": "python"}
    return {"cells": [cell], "metadata": {"kernelspec": kernel}, "nbformat": 4, "nbformat_minor": 5}


class Team:
    """An editor and an operator on one server."""

    def __init__(self, call, fetch, app, schedule):
        self.call, self.schedule, self._fetch, self._app = call, schedule, fetch, app

    def become(self, name):
        self._app.identity_provider.username = name

    async def save(self, name, path, content):
        self.become(name)
        text = content if isinstance(content, str) else json.dumps(content)
        body = json.dumps({"type": "file", "format": "text", "content": text})
        try:
            await self._fetch("api/contents", path, method="PUT", body=body)
        finally:
            self.become("olga")

    async def add(self, target):
        return (await self.call("POST", "/jobs", body={"target": target}, expect=201))["id"]

    async def run(self, id):
        run = await self.call("POST", "/jobs/{id}/runs", id=id, expect=202)
        await self.schedule.wait(run["id"], timeout_s=300)
        return await self.call("GET", "/jobs/{id}/runs/{run}", id=id, run=run["id"])

    async def unapproved(self):
        return [job.get("unapproved") for job in (await self.call("GET", "/jobs"))["jobs"]]


@pytest.fixture
def team(call, keeper, jp_fetch, jp_serverapp, jp_root_dir, jp_asyncio_loop):
    roles = ", ".join(f'{name} = "{role}"' for name, role in ROLES.items())
    (jp_root_dir / "vgd.toml").write_text(f"[rights]\nroles = {{{roles}}}\n")
    jp_serverapp.web_app.settings["vgd_settings"].cache_clear()
    starting = start_platform(
        jp_root_dir, OneWorker(), store={"state_dir": keeper.folder}, rights={"roles": ROLES}
    )
    keeper.platform = jp_asyncio_loop.run_until_complete(starting)
    (jp_root_dir / "sub").mkdir()
    team = Team(call, jp_fetch, jp_serverapp, keeper.platform[Schedule])
    team.become("olga")
    return team


@pytest.mark.integration
async def test_an_editors_save_runs_only_after_approval(team):
    await team.save("olga", "sub/a.flow.json", saying("first"))
    id = await team.add("sub/a.flow.json")
    await team.save("olga", "sub/a.flow.json", saying("own"))
    assert await team.unapproved() == [None]

    team.become("ed")
    before = await team.call("GET", "/flows/{path}", path="sub/a.flow.json")
    body = {"flow": saying("edited"), "revision": before["revision"]}
    await team.call("PUT", "/flows/{path}", path="sub/a.flow.json", body=body)
    await team.call("POST", "/jobs/{id}/approval", id=id, expect=403)
    await team.save("olga", "sub/a.flow.json", saying("edited"))  # as an autosave does
    await team.call("PATCH", "/jobs/{id}", id=id, body={"target": "sub/a.flow.json", "at_once": 2})
    assert await team.unapproved() == [["sub/a.flow.json"]]
    assert (await team.run(id))["results"] == {"shown": "own"}

    review = await team.call("GET", "/jobs/{id}/approval", id=id)
    changed = [line[0] + line.split('"')[3] for line in review["diff"].splitlines()[3:]
               if line[0] in "+-"]  # fmt: skip
    assert (changed, review["approved_by"]) == (["-own", "+edited"], "olga")
    await team.save("ed", "sub/a.flow.json", saying("again"))
    stale = {"digest": review["digest"]}
    await team.call("POST", "/jobs/{id}/approval", id=id, body=stale, expect=409)
    assert "unapproved" not in await team.call("POST", "/jobs/{id}/approval", id=id)
    assert (await team.run(id))["results"] == {"shown": "again"}


@pytest.mark.integration
async def test_the_approved_notebook_runs_in_its_folder_and_may_write_code_there(team, jp_root_dir):
    code = "import helper, vgd_kernel\nvgd_kernel.result('n', helper.N)\n"
    code += "open('made.flow.json', 'w').write('[]')"
    await team.save("olga", "sub/helper.py", "N = 1")
    await team.save("olga", "sub/a.ipynb", notebook(code))
    id = await team.add("sub/a.ipynb")
    await team.save("ed", "sub/a.ipynb", notebook("raise SystemExit('edited')"))
    run = await team.run(id)
    assert (run["error"], run["results"]) == ("", {"n": 1})
    log = await team.call("GET", "/jobs/{id}/runs/{run}/log", id=id, run=run["id"])
    assert "sub/a.ipynb has unapproved changes" in log["text"]
    assert (jp_root_dir / "sub/made.flow.json").exists()
    await team.save("ed", "sub/a.ipynb", notebook(code))
    assert await team.unapproved() == [None]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("file", ["step.ipynb", "helper.py", "pandas.py"])
async def test_a_run_is_refused_when_other_code_that_it_uses_has_changed(team, file):
    await team.save("olga", "helper.py", "N = 1")
    await team.save("olga", "step.ipynb", notebook("import helper, pandas"))
    step = {"id": "step", "type": "notebook", "z": "tab", "notebook": "step.ipynb", "wires": []}
    await team.save("olga", "sub/a.flow.json", [*ECHO, step])
    id = await team.add("sub/a.flow.json")
    assert await team.unapproved() == [None]
    changed = notebook("import helper, pandas; 2") if file == "step.ipynb" else "N = 2"
    await team.save("ed", file, changed)
    assert f"{file} changed after its code was approved" in (await team.run(id))["error"]
    assert await team.unapproved() == [[file]]


@pytest.mark.exhaustive
async def test_a_rename_neither_approves_nor_withdraws(team, jp_fetch):
    await team.save("olga", "sub/step.ipynb", notebook("1"))
    step = {"id": "step", "type": "notebook", "z": "tab", "notebook": "step.ipynb", "wires": []}
    await team.save("olga", "sub/a.flow.json", [*ECHO, step])
    await team.add("sub/a.flow.json")
    for old, new in (("sub/step.ipynb", "sub/other.ipynb"), ("sub", "moved")):
        await jp_fetch("api/contents", old, method="PATCH", body=json.dumps({"path": new}))
        assert await team.unapproved() == [None]
    await team.save("ed", "moved/a.flow.json", saying("edited"))
    body = json.dumps({"path": "b.flow.json"})
    await jp_fetch("api/contents/moved/a.flow.json", method="PATCH", body=body)
    assert "b.flow.json" in (await team.unapproved())[0]


async def test_an_editor_cannot_save_what_is_running(team):
    await team.save("olga", "a.flow.json", saying("own"))
    job = await team.schedule.get(await team.add("a.flow.json"))
    async with team.schedule.approvals.running(job):
        with pytest.raises(HTTPClientError) as refused:
            await team.save("ed", "a.flow.json", saying("edited"))
    assert (refused.value.code, await team.unapproved()) == (409, [None])


async def test_jobs_of_an_earlier_release_keep_the_files_that_they_have(team, keeper, jp_root_dir):
    await team.save("olga", "a.flow.json", saying("own"))
    id = await team.add("a.flow.json")
    keeper.platform.store[ApprovalTable].put(id, None)
    team.schedule.approvals.adopt()
    (jp_root_dir / "a.flow.json").write_text(json.dumps(saying("edited")))
    assert await team.unapproved() == [["a.flow.json"]]


async def test_a_persons_own_job_follows_its_file_until_a_guest_saves_it(call, keeper, jp_root_dir):
    file = jp_root_dir / "a.flow.json"
    file.write_text(json.dumps(saying("first")))
    created = await call("POST", "/jobs", body={"target": file.name}, expect=201)
    job = await keeper.platform[Schedule].get(created["id"])
    approvals = Approvals(keeper.platform.store, jp_root_dir, has_editors=False)
    file.write_text(json.dumps(saying("own")))
    assert approvals.text_to_run(job) is None
    async with approvals.saving(file.name, "guest", may_schedule=False):
        file.write_text(json.dumps(saying("edited")))
    assert json.loads(approvals.text_to_run(job)) == saying("own")
    with pytest.raises(ApprovalConflictError):
        approvals.approve(job, "ada", "digest of something else")
    approvals.approve(job, "ada")
    file.write_text(json.dumps(saying("own again")))
    assert (approvals.text_to_run(job), approvals.unapproved()) == (None, {})
