"""Python-friendly parameters for the methods that add Node-RED's core nodes to a flow.

They are converted to and from the terse strings that these nodes store.
"""

import datetime
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel.toolkit.builder.decompiler import python_value
from vgd_kernel.toolkit.builder.messages import (
    ANY_TYPE,
    MessageExpression,
    Property,
    msg,
    typed_input,
)
from vgd_kernel.toolkit.builder.parameters import (
    Fields,
    Parameter,
    Sugar,
    number_text,
    plain,
    seconds,
    typed_parameter,
)
from vgd_kernel.toolkit.builder.rules import CHANGE, INJECT, SWITCH
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, as_list, as_number, literal
from vgd_kernel.toolkit.units.times import UNITS_S

_DELAY_UNITS = ("days", "hours", "minutes", "seconds", "milliseconds")
_RATE_UNITS = ("day", "hour", "minute", "second")
_TRIGGER_UNITS = ("hr", "min", "s", "ms")


def _span(name: str, keys: tuple[str, ...], units: Sequence[str], help: str) -> Parameter:
    """Return the parameter for one or two durations that are stored with a unit, the last key."""
    *amounts, unit_key = keys

    def write(value: Any) -> Fields:
        spans = [as_number(seconds(each)) for each in as_list(value)]
        lengths = [each for each in spans if each is not None]
        if len(lengths) != len(amounts) or None in spans:
            expected = "a timedelta or seconds" if len(amounts) == 1 else "a pair of durations"
            raise NodeArgumentError(f"It takes {expected}, not {literal(value)}.")
        fitting = (unit for unit in units if all(s % UNITS_S[unit] == 0 for s in lengths))
        unit = next(fitting, units[-1]) if any(lengths) else units[-1]
        texts = (number_text(round(length / UNITS_S[unit], 6)) for length in lengths)
        return {**dict(zip(amounts, texts, strict=True)), unit_key: unit}

    def read(entry: Fields) -> Any:
        size = UNITS_S[entry[unit_key]]
        spans = tuple(datetime.timedelta(seconds=float(entry[key]) * size) for key in amounts)
        return spans if len(spans) > 1 else spans[0]

    one = "float | timedelta"
    annotation = one if len(amounts) == 1 else f"tuple[{one}, {one}]"
    return Parameter(name, annotation, keys, write, read, f"{help} Numbers are in seconds.")


def _write_shown(value: Any) -> Fields:
    if value is msg:
        return {"complete": "true", "targetType": "full"}
    path, type = (
        (value, "msg") if isinstance(value, str) else typed_input(value, ("msg", "jsonata"))
    )
    return {"complete": "false" if (path, type) == ("payload", "msg") else path, "targetType": type}


def _read_shown(entry: Fields) -> Any:
    if entry["targetType"] == "full":
        return msg
    is_payload = entry["complete"] == "false"
    return msg.payload if is_payload else python_value(entry["complete"], entry["targetType"])


def _write_headers(headers: Any) -> Fields:
    if not isinstance(headers, Mapping):
        raise NodeArgumentError('It takes a dict, such as {"Accept": "text/csv"}.')
    rows = []
    for name, value in headers.items():
        is_constant = not isinstance(value, MessageExpression)
        text, type = (number_text(value), "other") if is_constant else typed_input(value, _SOURCES)
        rows.append({"keyType": "other", "keyValue": name, "valueType": type, "valueValue": text})
    return {"headers": rows}


def _read_headers(entry: Fields) -> dict[str, Any]:
    return {
        row["keyValue"]: row["valueValue"]
        if row["valueType"] == "other"
        else python_value(row["valueValue"], row["valueType"])
        for row in entry["headers"]
    }


_SOURCES = ("msg", "env")
_HEADERS = Parameter(
    "headers", "Mapping[str, str | Value]", ("headers",), _write_headers, _read_headers,
    "Headers by name. A value may be a msg property or expr.env().",
)  # fmt: skip


def _finish_broker(fields: dict[str, Any]) -> dict[str, Any]:
    """Split ``host:port``, which the node would take for a host name."""
    host, colon, port = str(fields.get("broker", "")).partition(":")
    if colon and port.isdecimal() and "port" not in fields:
        fields |= {"broker": host, "port": port}
    return fields


def _trigger_output(name: str, key: str, help: str) -> Parameter:
    """Return the parameter for what a trigger node sends; None is nothing."""
    typed = typed_parameter(name, key, f"{key}type", (*ANY_TYPE[1:9], "env"))
    own = "pay" if key == "op1" else "payl"

    def write(value: Any) -> Fields:
        if isinstance(value, Property) and value._typed == ("payload", "msg"):
            return {f"{key}type": own}
        if isinstance(value, str) and not value:  # the node replaces an empty field
            return {key: '""', f"{key}type": "json"}
        return {f"{key}type": "nul"} if value is None else typed.write(value)

    def read(entry: Fields) -> Any:
        type = entry[f"{key}type"]
        if type == "nul":
            return None
        return msg.payload if type == own else typed.read(entry)

    return replace(typed, write=write, read=read, help=f"{help} None sends nothing.")


def _write_file_mode(mode: Any) -> Fields:
    modes = {"append": "false", "overwrite": "true", "delete": "delete"}
    if plain(mode) not in modes:
        raise NodeArgumentError(f'{literal(mode)} is not "append", "overwrite" or "delete".')
    return {"overwriteFile": modes[mode]}


_WEBSOCKET = {"wholemsg": "whole_message", "hb": "heartbeat"}
_TCP = {"datamode": "data_mode", "newline": "delimiter", "trim": "keep_delimiter"}

SUGAR = {
    "switch": SWITCH,
    "change": CHANGE,
    "inject": INJECT,
    "debug": Sugar(
        positional=("value",),
        names={"tosidebar": "to_sidebar", "tostatus": "to_status", "statusVal": "status"},
        hidden=("complete",),
        parameters=(
            Parameter(
                "value", "str | Value", ("complete", "targetType"), _write_shown, _read_shown,
                "What to show: a property, an expression, or msg for the whole message.",
            ),
        ),
        example="node.debug(msg.topic)",
    ),
    "delay": Sugar(
        positional=("duration",),
        names={"pauseType": "mode", "allowrate": "allow_rate_override"},
        hidden=(
            "timeout", "timeoutUnits", "nbRateUnits", "rateUnits", "randomFirst", "randomLast",
            "randomUnits",
        ),
        parameters=(
            _span("duration", ("timeout", "timeoutUnits"), _DELAY_UNITS, "How long to wait."),
            Parameter(
                "rate", "float", ("rate",), lambda value: {"rate": number_text(value)},
                lambda entry: as_number(float(entry["rate"])),
                "Limits the rate to this many messages per period.", implies={"pauseType": "rate"},
            ),
            _span("per", ("nbRateUnits", "rateUnits"), _RATE_UNITS, "The period of the rate."),
            _span(
                "between", ("randomFirst", "randomLast", "randomUnits"), _DELAY_UNITS,
                "The minimum and maximum random delay.",
            ),
        ),
        example="node.delay(timedelta(seconds=5)); node.delay(rate=10, per=timedelta(minutes=1))",
    ),
    "trigger": Sugar(
        positional=(),
        names={"bytopic": "by"},
        hidden=("op1", "op2", "units"),
        parameters=(
            _trigger_output("send", "op1", "The first payload; msg.payload is the one received."),
            _span("duration", ("duration", "units"), _TRIGGER_UNITS, "0 waits for a reset."),
            _trigger_output("then", "op2", "The second payload; msg.payload is the latest one."),
        ),
        example='node.trigger(send=None, duration=timedelta(minutes=5), then="late", extend=True)',
    ),
    "range": Sugar(
        positional=("input_min", "input_max", "output_min", "output_max"),
        names={
            "minin": "input_min", "maxin": "input_max", "minout": "output_min",
            "maxout": "output_max",
        },
    ),
    "rbe": Sugar(
        positional=(),
        names={"func": "mode", "inout": "compare_with", "septopics": "per_topic", "topi": "topic"},
        numbers=("gap", "start"),
    ),
    "exec": Sugar(
        names={
            "addpay": "append_property", "timer": "timeout", "oldrc": "numeric_return_code",
        },
        seconds=("timer",),
    ),
    "notebook variable": Sugar(
        data_name=lambda node, source: f"{node.variable} data",
        parameters=(
            Parameter(
                "variable", "object", ("variable",), lambda name: {"variable": name},
                lambda entry: entry["variable"], "A variable, such as a DataFrame, or its name.",
                refers_to="variable",
            ),
        ),
    ),
    "function": Sugar(names={"func": "code", "libs": "modules"}),
    "template": Sugar(positional=("template",)),
    "link call": Sugar(positional=("links",)),
    "link out": Sugar(positional=("links",)),
    "link in": Sugar(positional=("name",)),
    "catch": Sugar(positional=("scope",)),
    "complete": Sugar(positional=("scope",)),
    "status": Sugar(positional=("scope",)),
    "sandbox": Sugar(positional=(), lists=("network", "read", "write", "nodes", "variables")),
    "http in": Sugar(
        example='flow.http_in("/hook", method="post").change(payload="ok").http_response()'
    ),
    "http response": Sugar(positional=("status_code",)),
    "http request": Sugar(
        names={
            "ret": "returns", "paytoqs": "payload_as", "persist": "keep_alive",
            "senderr": "errors_to_catch_only",
        },
        parameters=(_HEADERS,),
    ),
    "mqtt-broker": Sugar(
        names={
            "broker": "host", "clientid": "client_id", "usetls": "use_tls",
            "verifyservercert": "verify_server_cert", "compatmode": "compatibility_mode",
            "cleansession": "clean_session", "userProps": "user_properties",
        },
        seconds=("keepalive", "sessionExpiry"),
        finish=_finish_broker,
    ),
    "mqtt in": Sugar(
        names={"nl": "no_local", "rap": "retain_as_published", "rh": "retain_handling"},
        example='flow.mqtt_in("plant/+/temp", broker="localhost")',
    ),
    "mqtt out": Sugar(
        names={
            "respTopic": "response_topic", "correl": "correlation_data",
            "userProps": "user_properties",
        },
        numbers=("qos",),
        seconds=("expiry",),
        parameters=(
            Parameter(
                "retain", "bool", ("retain",), lambda value: {"retain": str(bool(value)).lower()},
                lambda entry: {"true": True, "false": False}[entry["retain"]],
                "Whether the broker retains the message. Defaults to msg.retain.",
            ),
        ),
    ),
    "tcp in": Sugar(positional=("port",), names={**_TCP, "server": "mode"}, numbers=("port",)),
    "tcp out": Sugar(positional=("host", "port"), names={"beserver": "mode"}, numbers=("port",)),
    "tcp request": Sugar(
        positional=("host", "port"),
        names={**_TCP, "server": "host", "out": "close", "ret": "returns", "splitc": "after"},
        numbers=("port",),
    ),
    "udp in": Sugar(
        positional=("port",), names={"iface": "interface", "ipv": "ip_version"}, numbers=("port",)
    ),
    "udp out": Sugar(
        positional=("host", "port"),
        names={"addr": "host", "iface": "interface", "ipv": "ip_version", "outport": "local_port"},
        numbers=("port", "outport"),
    ),
    "tls-config": Sugar(
        positional=("ca",),
        names={
            "servername": "server_name", "verifyservercert": "verify_server_cert",
            "alpnprotocol": "alpn_protocol",
        },
    ),
    "websocket-client": Sugar(
        names={**_WEBSOCKET, "path": "url"}, seconds=("hb",), parameters=(_HEADERS,)
    ),
    "websocket-listener": Sugar(names=_WEBSOCKET),
    "websocket in": Sugar(positional=("server",)),
    "websocket out": Sugar(positional=("server",)),
    "csv": Sugar(
        positional=(),
        names={
            "spec": "parser", "sep": "separator", "temp": "columns", "hdrin": "has_header",
            "hdrout": "write_header", "multi": "output", "ret": "line_ending",
            "strings": "parse_numbers",
        },
        lists=("temp",),
    ),
    "html": Sugar(
        positional=("selector",),
        names={
            "tag": "selector", "outproperty": "output_property", "ret": "returns",
            "chr": "content_key",
        },
    ),
    "xml": Sugar(names={"attr": "attribute_key", "chr": "text_key"}),
    "join": Sugar(
        positional=(),
        names={"useparts": "use_parts", "reduceExp": "reduce", "reduceInit": "reduce_initial"},
        numbers=("count",),
        seconds=("timeout",),
        example='flow.gather(inside, outside).join(count=2, build="array")',
    ),
    "split": Sugar(
        positional=("separator",),
        names={"splt": "separator", "arraySplt": "items_per_message", "addname": "key_property"},
    ),
    "sort": Sugar(positional=(), names={"as_num": "as_numbers"}),
    "file": Sugar(
        positional=("filename",),
        hidden=("overwriteFile",),
        parameters=(
            Parameter(
                "mode", 'Literal["append", "overwrite", "delete"]', ("overwriteFile",),
                _write_file_mode,
                lambda entry: {"false": "append", "true": "overwrite"}.get(
                    entry["overwriteFile"], "delete"
                ),
                "What to do with the file.",
            ),
        ),
    ),
    "file in": Sugar(positional=("filename",), names={"allProps": "keep_properties"}),
    "watch": Sugar(lists=("files",)),
}  # fmt: skip
