"""Literal secrets move into the store, and a run gets exactly what was written."""

import json
from pathlib import Path

import pytest

from vgd_kernel.model.document.expand import environment_pairs
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore

SECRET = "s3cr@t:ü"
ROW = {"name": "KEY", "type": "cred", "value": SECRET}


@pytest.fixture
def store(tmp_path):
    return SecretStore(tmp_path / "secrets", installed())


def node(type="mqtt-broker", **fields):
    return {"id": "n", "type": type, **fields}


def as_run(entry):
    """What a node and its environment get of an entry."""
    fields = {key: value for key, value in entry.items() if key not in ("vgd", "env")}
    if pairs := environment_pairs(entry):
        fields.pop("credentials", None)
    return fields, pairs


@pytest.mark.exhaustive_after(5)
@pytest.mark.parametrize(
    "entry",
    [
        node(credentials={"user": "pump", "password": SECRET}),
        node(credentials={"user": "${USER}", "password": SECRET}),
        node(password=SECRET),
        node(broker=f"mqtts://pump:{SECRET}@plant:8883/a@b"),
        node(broker=f"redis://:{SECRET}@a,redis://${{env:USER}}:{SECRET}@b"),
        node("http request", url=f"https://plant/?page=2&api_key={SECRET}#top"),
        node("http request", headers={"X-API-Key": SECRET, "Accept": "text/plain"}),
        node("http request", headers=[
            {"keyType": "Authorization", "valueType": "other", "valueValue": f"Bearer {SECRET}"},
            {"keyType": "other", "keyValue": "X-Auth-Token", "valueValue": SECRET},
        ]),
        node("change", rules=[{"t": "set", "p": "url", "to": f"jdbc:mysql://a:{SECRET}@db"}]),
        node("change", rules=[
            {"t": "set", "p": "headers.Authorization", "to": f"Bearer {SECRET}", "tot": "str"},
            {"t": "set", "p": 'headers["Cookie"]', "to": f"session={SECRET}", "tot": "str"},
        ]),
        node("inject", props=[{"p": "payload"}, {"p": "token", "v": SECRET, "vt": "str"}]),
        node("notebook", parameters=[{"p": "api_key", "v": SECRET, "vt": "str"}]),
        node("tab", env=[{"name": "DB_PASSWORD", "type": "str", "value": SECRET}]),
        node("http request", headers=[{"keyType": "Cookie", "valueValue": f"session={SECRET}"}]),
        node("read table", path=f"https://a/b?sig={SECRET}&X-Amz-Signature={SECRET}"),
        node("http request", url=f"https://plant/?key={SECRET * 3}"),
        node("mcp server", variables={"GITHUB_TOKEN": SECRET}),
        node("sql", credentials={"url": f"postgresql://ada:{SECRET}@db/plant"}),
        node("tab", env=[ROW, {"name": "SITE", "type": "str", "value": "north"}]),
        node("group", env=[{"name": "DB", "type": "str", "value": f"mysql://a:{SECRET}@db"}]),
        node("subflow", env=[ROW]),
        node("subflow:s", env=[{"name": "KEY", "type": "cred"}], credentials={"KEY": SECRET}),
        node("global-config", env=[{**ROW, "value": ""}],
             credentials={"map": {"KEY": SECRET, "has_KEY": True}}),
        node("of a package", apiKey=SECRET, credentials={"account": SECRET}),
        node("of a package", credentials={"oauth": {"refresh": [SECRET]}, "sandbox": False}),
    ],
)  # fmt: skip
def test_a_secret_leaves_the_entry_and_a_run_gets_it_back(store, entry):
    (taken,) = store.extract([entry], "scope")
    assert "s3cr" not in json.dumps(taken)
    assert store.missing([taken]) == []
    assert as_run(store.inject([taken])[0]) == as_run(entry)
    stored = store.export()
    assert store.extract([entry], "scope") == store.extract([taken], "other") == [taken]
    assert store.export() == stored


@pytest.mark.parametrize(
    "entry",
    [
        node(credentials={"password": "${PASSWORD}", "user": ""}),
        node(credentials={"password": "${vault:secret/data/plant#password}"}),
        node(credentials={"password": "__PWRD__", "has_password": True}),
        node(broker="mqtt://ada@plant:1883/a:b@c"),
        node("http request", url="http://ada:{{password}}@plant:80?to=a@b&token={{token}}"),
        node("http request", url="http://plant:80?to=a@b"),
        node("http request", url="http://plant/?key=pump-17"),
        node(
            "change",
            rules=[
                {"t": "set", "p": "token", "to": "login.answer", "tot": "msg"},
                {"t": "change", "p": "token", "from": "a", "to": "other", "tot": "str"},
            ],
        ),
        node("tab", env=[{"name": "API_TOKEN", "type": "env", "value": "OUTER"}]),
        node("of a package", token="access", tokenType="msg"),
        node("python", code='get(f"http://{user}:{password}@plant")'),
        node("tab", env=[{"name": "KEY", "type": "cred", "value": ""}, {"type": "cred"}, 7]),
    ],
)
def test_what_is_no_literal_secret_stays_and_needs_no_store(store, entry):
    assert store.extract([entry], "scope")[0] is entry
    assert not store.folder.exists()


def password_of(store, entry):
    return store.inject([entry])[0]["credentials"]["password"]


def test_each_password_of_one_node_keeps_its_own_place(store):
    def take(password, scope="a"):
        return store.extract([node(credentials={"password": password})], scope)[0]

    first, second, elsewhere = take("one"), take("two"), take("one", "b")
    store.set(elsewhere["vgd"]["secretsOf"], {"password": "rotated"})
    again = take("one", "b")
    passwords = [password_of(store, each) for each in (first, second, elsewhere, again)]
    assert passwords == ["one", "two", "rotated", "one"]


def test_a_new_literal_replaces_one_that_was_moved_and_the_others_stay(store):
    (saved,) = store.extract([node(credentials={"user": "ada", "password": "old"})], "a")
    changed = saved | {"credentials": {"password": "new"}}
    for entry in (changed, *store.extract([changed], "a")):
        assert store.inject([entry])[0]["credentials"] == {"user": "ada", "password": "new"}
    assert password_of(store, saved) == "old"


def test_what_was_typed_into_a_form_goes_before_a_literal_and_can_be_rotated(store):
    entry = node(credentials={"user": "s3cr", "password": "s3cr"}, vgd={"secrets": ["password"]})
    (taken,) = store.extract([entry], "a")
    store.set("n", {"password": "typed"})
    assert "s3cr" not in json.dumps(taken)
    assert store.inject([taken])[0]["credentials"] == {"user": "s3cr", "password": "typed"}


def test_a_lost_reference_is_reported_and_can_be_set(store):
    entry = node(broker="mqtt://ada:${secret:lost}@plant")
    assert "vgd secret set lost value" in str(store.missing([entry])[0])
    with pytest.raises(PlatformError, match="no stored secret"):
        store.inject([entry])
    store.set("lost", {"value": r"\1"})
    assert store.inject([entry])[0]["broker"] == r"mqtt://ada:\1@plant"


def test_another_machine_gets_a_flow_that_needs_no_store(store, tmp_path):
    entry = node(credentials={"password": SECRET}, broker=f"mqtt://a:{SECRET}@plant")
    (sent,) = store.inject_for_remote(store.extract([entry], "a"))
    assert as_run(sent) == as_run(entry)
    assert SecretStore(tmp_path / "other", installed()).missing([sent]) == []


def test_a_file_keeps_its_formatting_and_json_data_is_left_alone(store):
    text = '[{"id":"t",  "type":"tab"},\r\n {"id":"n","type":"x","url":"ws://a:s3cr@b"}]\r\n'
    taken = store.extract_from_file(text.encode(), Path("a.flow.json")).decode()
    (reference,) = store.names()
    assert taken == text.replace("s3cr", f"${{secret:{reference}}}")
    for name, content in (("data.json", text), ("a.flow.json", text[:-5])):
        assert store.extract_from_file(content.encode(), Path(name)) == content.encode()
