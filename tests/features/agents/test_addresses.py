"""Addresses of calls, and the trace of a message."""

from __future__ import annotations

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.agents.addresses import Address, AddressError
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.telemetry.tracing import TraceContext

TRACE, SPAN = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
PARENT = f"00-{TRACE}-{SPAN}-01"


@pytest.mark.parametrize(
    ("text", "parts"),
    [
        (" HTTPS://h/a?b=1 ", ("http", "https://h/a?b=1", "")),
        ("mqtts://h/t", ("mqtt", "mqtts://h/t", "")),
        ("mcp://h/mcp#search", ("mcp", "https://h/mcp", "search")),
        (
            "mcp://localhost:1/m#resource:a://b#c",
            ("mcp", "http://localhost:1/m", "resource:a://b#c"),
        ),
        ("a2a://127.0.0.1.example.com", ("a2a", "https://127.0.0.1.example.com", "")),
        ("a2a+http://h", ("a2a", "http://h", "")),
        ("amqp://h/q", ("amqp", "amqp://h/q", "")),
    ],
)
def test_an_address_names_protocol_place_and_operation(text, parts):
    assert Address.parse(text) == Address(*parts) == Address.parse(str(Address(*parts)))


@pytest.mark.parametrize(
    "text",
    ["", "h/a", "http://", "http://h:x", "http://u:p@h", "mcp+stdio://sh", "http://h/\r\nX: y"],
)
def test_what_names_no_target_is_refused(text):
    with pytest.raises(AddressError, match=r"expected|has no host after|under Authentication"):
        Address.parse(text)


def test_a_relative_address_stays_at_its_origin():
    base = Address.parse("https://h/v1/?key=1")
    assert base.join("/orders?n=2").url == "https://h/v1/orders?n=2&key=1"
    assert base.join("//other/x").origin == base.origin == "https://h:443"
    assert Address.parse("mcp://h/mcp").join("#add") == Address("mcp", "https://h/mcp", "add")


@pytest.mark.parametrize(
    "msg",
    [
        {"traceparent": PARENT},
        {"req": {"headers": {"traceparent": PARENT}}},
        {"userProperties": {"traceparent": f"01-{TRACE}-{SPAN}-01-later"}},
    ],
)
def test_a_message_is_in_the_trace_that_it_came_with(msg):
    assert TraceContext.of(msg).headers() == {"traceparent": PARENT}


@pytest.mark.parametrize(
    "parent", [7, PARENT.upper(), f"{PARENT}-x", f"ff{PARENT[2:]}", f"00-{'0' * 32}-{SPAN}-01"]
)
def test_any_other_begins_a_trace_of_its_own(parent):
    own = TraceContext.of({"_msgid": "a", "traceparent": parent})
    assert own == TraceContext.of({"_msgid": "a"}) != TraceContext.of({"_msgid": "b"})


def test_a_tracestate_that_would_break_a_header_is_left_out():
    assert TraceContext.of({"traceparent": PARENT, "tracestate": "a=1"}).state == "a=1"
    assert TraceContext.of({"traceparent": PARENT, "tracestate": "a\r\nb"}).state == ""


@pytest.mark.parametrize(
    ("method", "arguments", "text"),
    [
        ("mcp_server", {"url": "/bin/python server.py"}, r'"url".*HOST/mcp\. To .*command=\)\.$'),
        ("mcp_server", {"command": "python 'a"}, r'"command": A quote is not closed\. Add'),
        ("a2a_agent", {"url": "host/a"}, r'"url".*HOST/PATH\. Change the url argument'),
        ("endpoint", {"address": "host/a"}, r'"address".*a2a://HOST\. Change the address'),
    ],
)
def test_an_invalid_target_names_its_field_and_what_fits_there(method, arguments, text):
    with pytest.raises(FlowError, match=text):
        getattr(Flow(), method)(**arguments)
