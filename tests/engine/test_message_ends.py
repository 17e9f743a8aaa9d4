"""A call or a webhook ends when the last copy of its message leaves by an unwired output."""

import pytest
import requests
from patience import PATIENCE_S
from ports import free_port

from vgd_kernel import Flow, equipment, msg
from vgd_kernel.model.errors import CallError

UNWIRED = 'left node "sign" by output 2, which is not wired'


def by_sign(source):
    return source.switch(msg.payload > 0, otherwise=True, name="sign")


@pytest.mark.exhaustive
def test_each_item_of_a_map_ends_alone_although_code_handles_the_others():
    flow = Flow()
    source = flow.inject().change(topic="number")
    source.debug()
    source.change(topic="copy").debug()
    by_sign(source).python(code="return msg").debug(name="out")
    results = flow.map([1, -1] * 20, output="out", errors="return")
    assert results[::2] == [1] * 20
    assert all(UNWIRED in str(error) for error in results[1::2])


@pytest.mark.parametrize(("count", "check_all"), [(1, True), (2, True), (2, False)])
def test_a_message_that_matches_no_rule_ends_its_call(count, check_all):
    flow = Flow()
    rules = [msg.payload == number for number in range(count)]
    flow.gather(*flow.inject().switch(*rules, check_all=check_all, name="known")).debug()
    matched, unmatched = flow.map([0, 7], errors="return")
    assert matched == 0
    assert 'matched no rule of node "known"' in str(unmatched)


def test_a_copy_that_matches_another_switch_still_responds():
    flow = Flow()
    source = flow.inject()
    negative = source.change(topic="a").switch(msg.payload < 0)
    flow.gather(source.switch(msg.payload > 0), negative).debug()
    assert flow.map([1, -1]) == [1, -1]


@pytest.mark.parametrize("wired", [0, 1])
def test_a_copy_on_another_output_still_responds(wired):
    flow = Flow()
    both = flow.inject().switch(msg.payload > 0, msg.payload > 1, check_all=True)
    both[wired].change(topic="a").change(topic="b").debug()
    assert flow.call(2)["topic"] == "b"


@pytest.mark.exhaustive
@pytest.mark.parametrize("via", ["delay", "complete", "catch"])
def test_a_copy_in_a_holding_node_still_responds(via):
    flow = Flow()
    source = flow.inject().change(topic="a")
    by_sign(source)
    if via == "complete":
        source = flow.add("complete", scope=[source.id])
    elif via == "catch":
        source.change(payload="{").json()
        source = flow.add("catch")
    source.delay(0.05).debug()
    assert flow.call(-1)["topic"] == "a"


def test_a_link_call_ends_and_responds_once_the_output_is_wired():
    flow = Flow()
    sign = by_sign(flow.add("link in"))
    back = sign >> flow.add("link out", mode="return")
    with flow.run() as run:
        assert run.call(1)["payload"] == 1
        with pytest.raises(CallError, match=UNWIRED):
            run.call(-1)
        sign[1] >> back
        run.deploy(flow)
        assert run.call(-1)["payload"] == -1


@pytest.fixture
def post(monkeypatch):
    port = free_port()
    monkeypatch.setenv("VGD_HTTP_PORT", str(port))
    # the services of this process may have been made with another port
    monkeypatch.setattr("vgd_kernel.app.runtime_services", equipment.runtime_services.__wrapped__)

    def post(value, timeout_s=PATIENCE_S):
        return requests.post(f"http://127.0.0.1:{port}/n", json={"n": value}, timeout=timeout_s)

    return post


def webhook(flow):
    return flow.http_in("/n", method="post").change(payload=msg.payload.n)


def test_a_webhook_responds_with_an_error_and_logs_the_output(post):
    flow = Flow()
    by_sign(webhook(flow)).python(code="return msg").http_response()
    with flow.run() as run:
        assert [post(value).status_code for value in (1, -1, 1)] == [200, 500, 200]
    assert UNWIRED in str(run.logs())


def test_a_request_that_is_stored_in_a_context_gets_its_response_later(post):
    flow = Flow()
    store = {"t": "set", "p": "res", "pt": "flow", "to": "res", "tot": "msg"}
    webhook(flow) >> flow.add("change", rules=[store])
    restore = flow.add("change", rules=[store | {"pt": "msg", "tot": "flow"}])
    flow.inject("later", repeat=0.05) >> restore
    restore.python(code="return msg if msg.get('res') else None").http_response()
    with flow.run():
        assert post(1).text == "later"


@pytest.mark.exhaustive
def test_a_flow_of_node_red_leaves_the_request_open(post):
    flow = Flow()
    by_sign(webhook(flow)).http_response()
    with flow.run():
        assert post(1).status_code == 200
        with pytest.raises(requests.Timeout):
            post(-1, timeout_s=0.2)


FAILS = "msg['payload'] = 1 / msg['payload']\nreturn msg"


def test_a_request_whose_step_fails_gets_500_without_the_error(post):
    flow = Flow()
    webhook(flow).python(code=FAILS).http_response()
    with flow.run():
        assert [post(value).status_code for value in (1, 0, 1)] == [200, 500, 200]
        assert "division" not in post(0).text


def test_a_catch_node_responds_to_a_failed_request(post):
    flow = Flow()
    webhook(flow).python(code=FAILS).http_response()
    flow.catch().delay(0.05).change(payload="sorry").http_response()
    with flow.run():
        assert post(0).text == "sorry"


def test_a_failure_on_a_side_branch_leaves_the_response_alone(post):
    flow = Flow()
    request = webhook(flow)
    request.python(code=FAILS).debug()
    request.delay(0.05).change(payload="fine").http_response()
    with flow.run():
        assert post(0).text == "fine"


def test_a_catch_node_that_only_logs_does_not_keep_the_caller_waiting(post):
    flow = Flow()
    webhook(flow).python(code=FAILS).http_response()
    flow.catch().debug()
    with flow.run():
        assert post(0).status_code == 500
