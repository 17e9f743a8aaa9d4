"""What an editor asks that needs no run, over REST."""

import pytest

from vgd_kernel.model import FlowDocument
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore

SECRET = "hunter2-of-the-server"


@pytest.fixture
def state(tmp_path):
    """Return the state folder of the server's process."""
    return tmp_path / "unused"


async def test_a_flow_is_drawn_and_written_as_python(call, echo):
    ask = "/editor/{question}"
    picture = await call("POST", ask, question="picture", body={"flow": echo})
    assert picture["value"].startswith("<svg")
    script = await call("POST", ask, question="script", body={"flow": echo, "name": "echo"})
    names = {}
    exec(script["value"], names)
    assert names["flow"].to_json() == FlowDocument(echo).to_json()


async def test_a_secret_is_kept_and_never_comes_back(call, state):
    body = {"node": "n", "type": "http request", "values": {"password": SECRET}}
    answer = await call("POST", "/editor/{question}", question="secrets.set", body=body)
    assert answer == {"value": None}
    entry = {"id": "n", "type": "http request", "vgd": {"secrets": ["password"]}}
    given = SecretStore(state / "secrets", installed()).inject([entry])
    assert given[0]["credentials"] == {"password": SECRET}
    for path in state.rglob("*"):
        assert path.is_dir() or SECRET.encode() not in path.read_bytes()


async def test_a_secret_typed_in_a_copied_file_leaves_the_original_alone(call, state, jp_root_dir):
    async def enter(source, node, **values):
        (jp_root_dir / source).write_text("[]")
        body = {"node": node, "type": "http request", "values": values, "source": source}
        return (await call("POST", "/editor/{question}", question="secrets.set", body=body))[
            "value"
        ]

    assert await enter("a.flow.json", "n", user="ada", password="one") is None
    place = await enter("copy.flow.json", "n", password="two")
    assert await enter("copy.flow.json", place, password="three") is None
    (jp_root_dir / "a.flow.json").unlink()
    assert await enter("renamed.flow.json", "n", user="bob") is None
    assert SecretStore(state / "secrets", installed()).export() == {
        "n": {"user": "bob", "password": "one"},
        place: {"user": "ada", "password": "three"},
    }
    assert {each["node"] for each in (await call("GET", "/secrets"))["secrets"]} == {"n", place}


@pytest.mark.exhaustive
async def test_a_copy_of_a_node_gets_its_secrets_where_notebooks_and_deployments_run(call, state):
    ask = "/editor/{question}"
    values = {"node": "n", "type": "http request", "values": {"password": SECRET}}
    await call("POST", ask, question="secrets.set", body=values)
    answer = await call("POST", ask, question="secrets.copy", body={"nodes": {"m": "n"}})
    assert answer == {"value": {"m": ["password"]}}
    entry = {"id": "m", "type": "http request", "vgd": {"secrets": ["password"]}}
    given = SecretStore(state / "secrets", installed()).inject([entry])
    assert given[0]["credentials"] == {"password": SECRET}
    kept = (await call("GET", "/secrets"))["secrets"]
    assert kept == [{"node": node, "names": ["password"]} for node in ("m", "n")]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("question", "body"),
    [
        ("secrets.get", {"node": "n"}),
        ("secrets.copy", {"nodes": ["n"]}),
        ("secrets.set", {"node": "n"}),
        ("secrets.set", {"node": "n", "type": "t", "values": {"password": 1}}),
        ("picture", [1]),
    ],
)
async def test_another_question_is_refused(call, question, body):
    await call("POST", "/editor/{question}", question=question, body=body, expect=400)
