import json

import pytest

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore

SECRET = "hunter2-ü"


def marked(id: str, *names: str, type: str = "http request", **fields: object):
    return {"id": id, "type": type, "vgd": {"secrets": list(names)}, **fields}


@pytest.fixture
def store(tmp_path):
    return SecretStore(tmp_path / "secrets", installed())


def test_an_entry_gets_the_secrets_that_it_is_marked_to_have(store):
    store.set("n", {"user": "ada", "password": SECRET})
    given = store.inject([marked("n", "password"), {"id": "o", "type": "debug"}])
    assert [entry.get("credentials") for entry in given] == [{"password": SECRET}, None]


def test_another_store_of_the_same_folder_has_them_too(store, tmp_path):
    store.set("n", {"password": SECRET})
    again = SecretStore(tmp_path / "secrets", installed())
    assert again.inject([marked("n", "password")])[0]["credentials"] == {"password": SECRET}


def test_no_file_holds_the_text_and_only_the_user_can_read_them(store, tmp_path):
    store.set("n", {"password": SECRET})
    files = [path for path in (tmp_path / "secrets").iterdir() if path.suffix != ".lock"]
    assert len(files) == 2
    for path in files:
        assert SECRET.encode() not in path.read_bytes()
        assert path.stat().st_mode & 0o077 == 0
    assert (tmp_path / "secrets").stat().st_mode & 0o077 == 0


def test_copies_of_nodes_get_the_secrets_of_their_originals(store):
    store.set("n", {"user": "ada", "password": SECRET})
    assert store.copy({"m": "n", "n": "n", "o": "gone"}) == {
        "m": ["password", "user"],
        "n": ["password", "user"],
        "o": [],
    }
    store.set("n", {"password": "another"})
    assert store.inject([marked("m", "password")])[0]["credentials"] == {"password": SECRET}


def test_an_empty_text_removes_one_and_others_stay(store):
    store.set("n", {"user": "ada", "password": SECRET})
    store.set("n", {"user": ""})
    given = store.inject([marked("n", "user", "password")])
    assert given[0]["credentials"] == {"password": SECRET}


def test_a_node_of_a_subflow_has_them_in_its_environment(store):
    store.set("n", {"TOKEN": SECRET})
    entry = marked("n", "TOKEN", type="subflow:s", env=[{"name": "A", "type": "str", "value": "b"}])
    assert store.inject([entry])[0]["env"] == [
        {"name": "A", "type": "str", "value": "b"},
        {"name": "TOKEN", "type": "cred", "value": SECRET},
    ]
    assert len(entry["env"]) == 1


def test_a_tab_and_a_global_config_have_them_in_their_rows(store):
    row = {"name": "TOKEN", "type": "cred", "value": ""}
    for id, kind in (("t", "tab"), ("g", "global-config")):
        store.set(id, {"TOKEN": SECRET})
        given = store.inject([marked(id, "TOKEN", type=kind, env=[row])])
        assert given[0]["env"] == [{**row, "value": SECRET}]


def test_a_key_that_does_not_fit_is_said_and_nothing_is_overwritten(store, tmp_path):
    store.set("n", {"password": SECRET})
    file = tmp_path / "secrets" / "secrets.json"
    before = file.read_bytes()
    (tmp_path / "secrets" / "secrets.key").write_text("0" * 64)
    for work in (
        lambda: store.inject([marked("n", "password")]),
        lambda: store.set("n", {"password": "other"}),
    ):
        with pytest.raises(PlatformError, match=r"cannot be decrypted with the secrets\.key"):
            work()
    assert file.read_bytes() == before
    assert list(json.loads(before)) == ["$"]


def test_flows_without_marks_need_no_store(tmp_path):
    entries = [{"id": "o", "type": "debug"}]
    assert SecretStore(tmp_path / "never", installed()).inject(entries) == entries
    assert not (tmp_path / "never").exists()


def test_names_are_told_and_a_node_is_forgotten(store):
    store.set("n", {"user": "ada", "password": SECRET})
    store.set("o", {"TOKEN": SECRET})
    assert store.names() == {"n": ["password", "user"], "o": ["TOKEN"]}
    store.set("n", None)
    assert store.names() == {"o": ["TOKEN"]}


def test_the_method_names_of_released_versions_still_work(tmp_path):
    store = SecretStore(tmp_path, installed())
    entry = {"id": "n", "type": "http request", "credentials": {"password": SECRET}}
    extracted = store.take_out([entry], "scope")
    assert SECRET not in str(extracted)
    assert store.give(extracted)[0]["credentials"] == {"password": SECRET}
