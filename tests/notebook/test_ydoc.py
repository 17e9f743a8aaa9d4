import json

from jupyter_ydoc import ydocs

from vgd_kernel.model.flow import FlowDocument

YFlow = ydocs["vgdflow"]  # as the server finds it: by the entry point

COMPACT = '[{"type":"debug","id":"b","x":1,"y":2,"wires":[]},{"type":"tab","id":"t"}]'


def opened(text):
    flow = YFlow()
    flow.set(text)
    return flow


def test_the_server_finds_it_under_the_name_of_the_file_type():
    assert YFlow.__module__ == "vgd_kernel.notebook.ydoc"


def test_an_unedited_file_keeps_its_bytes():
    assert opened(COMPACT).get() == COMPACT


def test_an_edited_file_keeps_its_style():
    flow = opened(COMPACT)
    flow._nodes["b"]["x"] = 7.0
    assert flow.get() == COMPACT.replace('"x":1', '"x":7')


def test_a_broken_file_is_kept_as_it_is():
    flow = opened('[{"id": ')
    assert flow.get() == '[{"id": '
    assert list(flow._nodes.keys()) == []


def test_a_broken_file_that_was_mended_is_a_flow_again():
    flow = opened('[{"id": ')
    flow.set(COMPACT)
    assert flow.get() == COMPACT
    assert sorted(flow._nodes.keys()) == ["b", "t"]


def test_setting_the_same_text_again_writes_nothing():
    flow = opened(COMPACT)
    before = flow.ydoc.get_state()
    flow.set(COMPACT)
    assert flow.ydoc.get_state() == before


def test_a_replica_sees_the_same_text():
    flow = opened(COMPACT)
    other = YFlow()
    other.ydoc.apply_update(flow.ydoc.get_update())
    assert other.get() == COMPACT


def test_observers_are_told_which_root_changed():
    flow = opened(COMPACT)
    seen: list[str] = []
    flow.observe(lambda name, _events: seen.append(name))
    flow._nodes["b"]["x"] = 9
    flow.dirty = True
    assert seen == ["nodes", "state"]
    flow.unobserve()
    flow._nodes["b"]["x"] = 10
    assert seen == ["nodes", "state"]


def test_a_file_that_changes_under_unsaved_edits_is_merged_with_them():
    flow = opened(COMPACT)
    flow._nodes["b"]["name"] = "ours"
    theirs = FlowDocument.from_json(COMPACT)
    theirs.update("b", {"x": 50})
    flow.set(theirs.to_json())
    merged = FlowDocument.from_json(flow.get()).entry("b")
    assert (merged["name"], merged["x"]) == ("ours", 50)
    assert "conflicts" not in flow._meta


def test_what_both_changed_is_left_to_the_people_at_the_canvas():
    flow = opened(COMPACT)
    flow._nodes["b"]["name"] = "ours"
    theirs = FlowDocument.from_json(COMPACT)
    theirs.update("b", {"name": "theirs"})
    flow.set(theirs.to_json())
    (conflict,) = json.loads(flow._meta["conflicts"])
    expected = {"id": "b", "field": "name", "ours": "ours", "theirs": "theirs"}
    assert conflict == expected
    assert FlowDocument.from_json(flow.get()).entry("b")["name"] == "ours"


def test_a_file_that_changes_after_a_save_is_taken_as_it_is():
    flow = opened(COMPACT)
    flow._nodes["b"]["name"] = "saved"
    saved = flow.get()
    flow.hash = "digest of what was saved"
    theirs = FlowDocument.from_json(saved)
    theirs.update("b", {"name": "theirs"}, remove=["x"])
    flow.set(theirs.to_json())
    assert flow.get() == theirs.to_json()


def test_the_references_that_the_server_saved_are_merged_with_later_edits():
    flow = opened(COMPACT)
    flow._nodes["b"]["token"] = "plain"
    text = flow.get()
    text.rewritten = text.replace("plain", "${secret:token-1}")
    flow._nodes["b"]["name"] = "later"
    flow.hash = "digest of what was saved"
    entry = FlowDocument.from_json(flow.get()).entry("b")
    assert (entry["token"], entry["name"]) == ("${secret:token-1}", "later")
    assert "conflicts" not in flow._meta
