"""What notebooks store of a flow holds no secret, and the flow has it all the same."""

import pytest
from drawing import Hand

from vgd_kernel import Flow
from vgd_kernel.app import secret_store
from vgd_kernel.model.errors import PlatformError

SECRET = "hunter2-of-the-plant"


def request(**fields):
    """A cell that builds a flow with a secret in it."""

    def build():
        flow = Flow("first")
        url = f"http://ada:{SECRET}@old/"
        secret = {"credentials": {"password": SECRET}, "url": url, "headers": []}
        flow.add("http request", id="one", **secret)
        flow.add("http request", id="two", **secret)
        return flow

    return build


def test_the_notebook_holds_no_secret_and_the_next_kernel_has_it_all_the_same(kernel):
    hand = Hand(kernel.cell(request(), "a"))
    hand.set("one", url=f"http://ada:{SECRET}@new/")
    hand.delete("two")
    kernel.restart()
    kernel.save()
    assert "@new/" in kernel.file.read_text()
    assert "hunter2" not in kernel.file.read_text()
    flow = kernel.cell(request(), "a")
    assert flow.entry("one")["url"] == f"http://ada:{SECRET}@new/"
    assert flow.entry("one")["credentials"] == {"password": SECRET}
    assert "two" not in [entry["id"] for entry in flow]
    flow.settle()  # nobody is asked about a secret


def test_a_flow_file_for_a_user_or_a_job_names_its_secrets_and_finds_them_here(kernel, monkeypatch):
    monkeypatch.chdir(kernel.folder)
    monkeypatch.setenv("VGD_STATE_DIR", str(kernel.folder / "state"))
    flow = kernel.cell(request(), "a")
    Hand(flow).set("one", name="drawn")
    files = [flow.save_for_jobs().name, flow.save().name]
    assert files == ["first.scheduled.flow.json", "first.flow.json"]
    for name in files:
        text = (kernel.folder / name).read_text()
        assert "hunter2" not in text
        loaded = Flow.load(kernel.folder / name)
        assert [problem for problem in loaded.check() if "no stored secret" in problem.seen] == []
        given = secret_store(loaded.registry).inject(loaded.entries())
        assert given[1]["credentials"] == {"password": SECRET}
        assert given[1]["url"] == f"http://ada:{SECRET}@old/"

    # Somewhere else they are missing, and that is said.
    monkeypatch.setenv("VGD_STATE_DIR", str(kernel.folder / "other"))
    texts = [str(problem) for problem in loaded.check()]
    assert ['no stored secret for "password"' in text for text in texts].count(True) == 2
    assert ["no stored secret for ${secret:url-" in text for text in texts].count(True) == 2
    with pytest.warns(UserWarning, match="secret"), pytest.raises(PlatformError, match="set url-"):
        loaded.run()


def test_a_secret_that_is_entered_on_the_canvas_is_stored_and_the_next_kernel_has_it(
    kernel, monkeypatch
):
    monkeypatch.setenv("VGD_STATE_DIR", str(kernel.folder / "state"))
    hand = Hand(kernel.cell(request(), "a"))
    hand.set("one", url="http://bob:typed-on-canvas@new/")
    hand.set("two", credentials={"password": "pasted-on-canvas"})
    kernel.restart()
    kernel.save()
    assert "-on-canvas" not in kernel.file.read_text()
    flow = kernel.cell(request(), "a")
    flow.settle()
    given = {entry["id"]: entry for entry in secret_store(flow.registry).inject(flow.entries())}
    assert given["one"]["url"] == "http://bob:typed-on-canvas@new/"
    assert given["two"]["credentials"] == {"password": "pasted-on-canvas"}


def test_a_revision_has_no_secret_and_does_not_differ_from_its_flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    flow = request()()
    flow.commit()
    assert "hunter2" not in flow.at_revision(1).to_json()
    assert not flow.diff(1)
    flow.update("one", {"credentials": {"password": "hunter2-changed"}})
    assert "one" in str(flow.diff(1))
    assert "hunter2" not in str(flow.diff(1))
