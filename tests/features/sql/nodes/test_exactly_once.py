"""*Exactly once* writes each copy of a message once. Crashes: tests/integration/test_ledger.py."""

import contextlib
import sqlite3

import pytest
from scripted_nodes import core, on_tab

from vgd_kernel import Flow
from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.model.document.forks import FORKS_ENTRY, Forks, find_forks
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.runtime.buffering import derived_id

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

MSGID = "0123456789abcdef"


def step(id, *targets):
    return core(id, "change", *targets, rules=[])


def store(folder):
    sql = {"setup": "CREATE TABLE IF NOT EXISTS r (n)", "query": "INSERT INTO r VALUES (?)"}
    return core("store", "sql", file=str(folder / "r.db"), exactly_once=True, **sql)


def rows(folder, table="r"):
    with contextlib.closing(sqlite3.connect(folder / "r.db")) as file:
        return file.execute(f"SELECT * FROM {table}").fetchall()


def deliver_twice(folder, *entries, payload=1):
    """Return the number of rows that a message writes, and check that a redelivery adds none."""
    counts = []
    with Flow("once", on_tab(*entries, store(folder))).run() as run:
        for _ in range(2):
            run.send("go", {"_msgid": MSGID, "payload": payload})
            assert run.wait(60)
            assert [line.text for line in run.logs() if line.level == "error"] == []
            counts.append(len(rows(folder)))
    assert counts[0] == counts[1]
    return counts[0]


DIAMOND = step("go", "a", "b"), step("a", "merge"), step("b", "merge")
ISLAND = core("island", "function", func="return msg", libs=[{"var": "os", "module": "os"}])
"""This node makes its tab run in Node-RED's runtime."""


@pytest.mark.parametrize(
    ("type", "fields", "count"),
    [
        ("outbox", {}, 2),
        ("outbox", {"at_once": 4}, 2),
        ("python", {"code": "return {'payload': 1}"}, 2),
        ("python", {"code": "return {'payload': 1}", "run_in": "thread"}, 2),
        ("python", {"code": "return {'payload': 1}", "run_in": "process"}, 2),
        ("python", {"code": "return [[{'payload': 1}, {'payload': 1}]]"}, 4),
        ("python", {"code": "for _ in 'ab': node.send({'payload': 1})"}, 4),
        ("python", {"code": "msg['_msgid'] = 'order 7'\nreturn msg"}, 1),
    ],
)
def test_copies_stay_apart_after_their_branches_merge(tmp_path, type, fields, count):
    assert deliver_twice(tmp_path, *DIAMOND, core("merge", type, "store", **fields)) == count


@pytest.mark.parametrize("others", [[], [ISLAND]], ids=["python", "nodejs"])
@pytest.mark.parametrize(
    ("code", "count"),
    [
        ("return {payload: 1}", 2),
        ("return {payload: [msg.payload].map(Math.random)[0]}", 2),
        ("node.send({payload: 1}); node.send({payload: 1})", 4),
        ("await new Promise(go => setTimeout(go, 5)); return {payload: 1}", 2),
        ("setTimeout(() => node.send({payload: 1}), 5)", 2),
    ],
)
def test_a_function_passes_the_identity_on_to_new_messages(tmp_path, others, code, count):
    merge = core("merge", "function", "store", func=code)
    assert deliver_twice(tmp_path, *DIAMOND, merge, *others) == count


def test_the_parts_of_each_copy_are_written(tmp_path):
    assert deliver_twice(tmp_path, *DIAMOND, core("merge", "split", "store"), payload=[1, 1]) == 4


BOTH = {"rules": [{"t": "nnull"}] * 2, "checkall": "true", "outputs": 2, "property": "payload"}
LINKS = [
    step("go", "link"),
    core("link", "link out", links=["a", "b"], wires=[]),
    *(core(id, "link in", "merge", links=["link"]) for id in "ab"),
]
COUNT_TO_3 = "msg['payload'] += 1\nreturn msg if msg['payload'] <= 3 else None"
FAIL = {"code": "raise ValueError"}
CATCH = core("catch", "catch", "merge")
SUBROUTINE = [
    core("in", "link in", "a", "b"),
    step("a", "back"),
    step("b", "back"),
    core("back", "link out", mode="return", wires=[]),
]
CALL = core("go", "link call", "merge", links=["in"])
LINKCALL = {"func": "return await node.linkcall('in', msg)"}
WRITING_SUBROUTINE = [core("in", "link in", "merge", "back"), SUBROUTINE[-1]]
TWO_CALLERS = [
    step("go", "a", "b"),
    *(core(id, "function", **LINKCALL) for id in "ab"),
    *WRITING_SUBROUTINE,
]
TWO_FAILURES = [step("go", "a", "b"), step("a", "b"), core("b", "python", **FAIL)]
RETRY_ONCE = "msg['payload'] += 1\nreturn [msg, None] if msg['payload'] == 2 else [None, msg]"
NEXT_PAGE = "msg['payload'] += 1\nreturn [msg, msg] if msg['payload'] <= 3 else None"
OWN_IDS = "for (const n of [1, 2]) await node.linkcall('in', {...msg, _msgid: msg._msgid + n})"
FORKS = {
    "two failures and a lone catch": [*TWO_FAILURES, CATCH],
    "two failures and a catch for that node": [*TWO_FAILURES, CATCH | {"scope": ["b"]}],
    "two failures after retries": [
        *TWO_FAILURES,
        core("catch", "catch", "retry", scope=["b"]),
        core("retry", "python", code=RETRY_ONCE, outputs=2, wires=[["b"], ["merge"]]),
    ],
    "two failures in a subflow": [
        {"id": "sub", "type": "subflow", "in": [{"wires": [{"id": "a"}, {"id": "b"}]}], "out": []},
        *(entry | {"z": "sub"} for entry in TWO_FAILURES[1:]),
        core("go", "subflow:sub"),
        CATCH,
    ],
    "two completions": [
        *TWO_FAILURES[:2],
        step("b"),
        core("done", "complete", "merge", scope=["b"]),
    ],
    "two calls from code": TWO_CALLERS,
    "two calls from code in Node.js": [*TWO_CALLERS, ISLAND],
    "two calls in a row": [
        core("go", "link call", "again", links=["in"]),
        core("again", "link call", links=["in"]),
        *WRITING_SUBROUTINE,
    ],
    "two subroutines from code": [
        core("go", "function", func="for (const id of 'ab') await node.linkcall(id, msg)"),
        *(core(id, "link in", "merge", "back") for id in "ab"),
        SUBROUTINE[-1],
    ],
    "calls with their own IDs": [core("go", "function", func=OWN_IDS), *WRITING_SUBROUTINE],
    "call from code and output": [core("go", "function", "merge", **LINKCALL), *WRITING_SUBROUTINE],
    "loop through an output": [
        core("go", "python", code=NEXT_PAGE, outputs=2, wires=[["a"], ["merge"]]),
        step("a", "go"),
    ],
    "catch": [step("go", "a", "merge"), core("a", "python", **FAIL), CATCH | {"scope": ["a"]}],
    "two failures": [step("go", "a", "b"), *(core(id, "python", **FAIL) for id in "ab"), CATCH],
    "two failures in Node.js": [
        step("go", "a", "b"),
        *(core(id, "function", func="throw new Error('no')") for id in "ab"),
        CATCH,
        ISLAND,
    ],
    "two failures of one node": [
        step("go", "a", "b"),
        step("a", "b"),
        core("b", "python", **FAIL),
        CATCH,
        step("other", "merge"),
    ],
    "subroutine": [CALL, *SUBROUTINE],
    "subroutine in Node.js": [CALL, *SUBROUTINE, ISLAND],
    "dynamic call": [
        core("go", "python", "call", code="return msg | {'target': 'in'}"),
        core("call", "link call", "merge", linkType="dynamic"),
        *SUBROUTINE,
    ],
    "outputs in Node.js": [core("go", "switch", wires=[["merge"], ["merge"]], **BOTH), ISLAND],
    "shortcut": [step("go", "a", "merge"), step("a", "merge")],
    "outputs": [core("go", "switch", wires=[["merge"], ["merge"]], **BOTH)],
    "links": LINKS,
    "links in Node.js": [*LINKS, ISLAND],
    "complete": [step("go", "merge"), core("done", "complete", "merge", scope=["go"])],
    "loop": [core("go", "python", "merge", "a", code=COUNT_TO_3), step("a", "go")],
}


@pytest.mark.parametrize("kind", FORKS)
def test_each_kind_of_fork_writes_both_copies(tmp_path, kind):
    assert deliver_twice(tmp_path, *FORKS[kind], step("merge", "store")) == 2


@pytest.mark.parametrize("others", [[], [ISLAND]], ids=["python", "nodejs"])
@pytest.mark.parametrize(
    ("code", "count"),
    [
        ("for (const n of 'abc') await node.linkcall('in', msg)", 3),
        ("for (const n of 'abc') msg = await node.linkcall('in', msg, {clone: false})", 3),
        ("await Promise.all([1, 2].map(payload => node.linkcall('in', {...msg, payload})))", 2),
        ("for (const payload of [1, 2]) await node.linkcall('in', {payload})", 2),
        ("for (const n of 'ab') await node.linkcall('in', {...msg, _msgid: 'order 7'})", 1),
    ],
)
def test_each_call_of_a_subroutine_is_written(tmp_path, others, code, count):
    subroutine = core("in", "link in", "back", "store"), SUBROUTINE[-1]
    assert deliver_twice(tmp_path, core("go", "function", func=code), *subroutine, *others) == count


@pytest.mark.parametrize("others", [[], [ISLAND]], ids=["python", "nodejs"])
def test_the_first_call_and_the_output_keep_the_ids_of_earlier_releases(tmp_path, others):
    code = "await node.linkcall('in', msg); return await node.linkcall('in', msg)"
    caller = core("go", "function", "store", func=code)
    assert (
        deliver_twice(tmp_path, caller, *WRITING_SUBROUTINE, step("merge", "store"), *others) == 3
    )
    ids = {
        derived_id("store", id, MSGID) + derived_id(MSGID, id, "store") for id in ("go", "merge")
    }
    assert {row[0] for row in rows(tmp_path, "vgd_message_ids")} > ids


def test_the_sources_of_a_batch_share_an_id_and_are_both_written(tmp_path):
    sources = [core(id, "inject", "merge", payload="1", payloadType="num") for id in "ab"]
    Flow("once", on_tab(*sources, step("merge", "store"), store(tmp_path))).run(wait=True)
    assert len(rows(tmp_path)) == 2


def test_a_deploy_that_changes_only_the_node_gives_copies_their_ids(tmp_path):
    nodes = *DIAMOND, step("merge", "store")
    with Flow("once", on_tab(*nodes, store(tmp_path) | {"exactly_once": False})).run() as run:
        run.deploy(Flow("once", on_tab(*nodes, store(tmp_path))))
        for _ in range(2):
            run.send("go", {"_msgid": MSGID, "payload": 1})
            assert run.wait(60)
    assert len(rows(tmp_path)) == 2


def test_branches_that_end_at_the_node_keep_the_ids_of_earlier_releases(tmp_path):
    deliver_twice(tmp_path, step("go", "a", "b"), step("a", "store"), step("b", "store"))
    ids = {derived_id("store", id, MSGID) + derived_id(MSGID, id, "store") for id in "ab"}
    assert {row[0] for row in rows(tmp_path, "vgd_message_ids")} == ids


@pytest.mark.parametrize("is_on", [False, True])
def test_partitions_know_the_forks_only_if_a_node_needs_them(tmp_path, is_on):
    remote = store(tmp_path) | {"exactly_once": is_on, "vgd": {"placement": {"labels": {"a": "b"}}}}
    first, second = cut(on_tab(*DIAMOND, step("merge", "store"), remote), Placement()).partitions
    for part in (first, second):
        nodes = {entry["id"]: entry for entry in part.entries}
        assert (FORKS_ENTRY in nodes) == is_on
        assert getattr(find_forks(nodes), "receivers", None) == ({"a", "b"} if is_on else None)


def assert_an_order_keeps_its_id(folder, *entries):
    with Flow("once", on_tab(*entries, step("merge", "store"), store(folder))).run() as run:
        for payload in (1, 2):
            run.send("go", {"_msgid": "order 7", "payload": payload})
            assert run.wait(60)
    released_id = derived_id("store", "merge", "order 7") + derived_id("order 7", "merge", "store")
    assert rows(folder) == [(1,)]
    assert [row[0] for row in rows(folder, "vgd_message_ids")] == [released_id]


@pytest.mark.parametrize("checkall", ["true", "false"])
def test_a_message_that_takes_one_branch_of_a_switch_keeps_its_id(tmp_path, checkall):
    rules = [{"t": "eq", "v": "1", "vt": "num"}, {"t": "else"}, {"t": "nnull"}]
    fields = {"property": "payload", "rules": rules, "checkall": checkall, "outputs": 3}
    switch = core("go", "switch", wires=[["a"], ["b"], ["log"]], **fields)
    assert_an_order_keeps_its_id(tmp_path, switch, *DIAMOND[1:], step("log"))


def two_outputs(type, **fields):
    return core("go", type, outputs=2, wires=[["a"], ["b"]], **fields), *DIAMOND[1:]


@pytest.mark.parametrize("others", [[], [ISLAND]], ids=["python", "nodejs"])
def test_a_message_that_leaves_a_function_by_one_output_keeps_its_id(tmp_path, others):
    code = "return msg.payload == 1 ? [null, msg] : msg"
    assert_an_order_keeps_its_id(tmp_path, *two_outputs("function", func=code), *others)


@pytest.mark.parametrize("merge", [step("merge", "store"), core("merge", "outbox", "store")])
@pytest.mark.parametrize(
    "entries",
    [
        two_outputs("python", code="return [msg, msg]"),
        two_outputs("python", code="node.send([None, msg])\nreturn msg"),
        two_outputs("function", func="return [msg, msg]"),
        two_outputs("function", func="node.send([null, msg]); return msg"),
        [*two_outputs("function", func="return [msg, msg]"), ISLAND],
    ],
)
def test_both_outputs_of_a_function_are_written(tmp_path, entries, merge):
    assert deliver_twice(tmp_path, *entries, merge) == 2


@pytest.mark.parametrize("others", [[], [ISLAND]], ids=["python", "nodejs"])
def test_code_gets_one_answer_from_a_subroutine_that_forks(tmp_path, others):
    caller = core("go", "function", "merge", **LINKCALL)
    assert_an_order_keeps_its_id(tmp_path, caller, *SUBROUTINE, *others)


def test_a_debug_node_with_two_wires_changes_no_id(tmp_path):
    nodes = step("go", "a", "debug"), step("a", "merge", "debug"), core("debug", "debug", wires=[])
    assert_an_order_keeps_its_id(tmp_path, *nodes, core("catch", "catch", "a"))


EITHER = core("go", "switch", wires=[["a"], ["b"]], **BOTH | {"checkall": "false"})


def test_a_retry_through_a_catch_node_keeps_its_id(tmp_path):
    code = "assert 'error' in msg or msg['payload'] == 2\nreturn msg"
    work = core("work", "python", "merge", code=code)
    assert_an_order_keeps_its_id(tmp_path, step("go", "work"), work, core("catch", "catch", "work"))


def test_a_partition_reads_every_kind_of_fork():
    forks = Forks({"a"}, {"b"}, {"switch": {0, 2}}, {"catch": {"a"}}, {"code"})
    assert find_forks({FORKS_ENTRY: forks.entry()}) == forks
