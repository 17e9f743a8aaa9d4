"""The parts that run the same flow files on VGD and on Node-RED."""

from __future__ import annotations

from figures import Measure

from nodered.parts.chains import burst, burst_lengths, fanout, lap, latency, split_join
from nodered.parts.contexts import contexts
from nodered.parts.functions import cpu_times, functions, modules
from nodered.parts.http_requests import http
from nodered.parts.many_tabs import tabs
from nodered.parts.mqtt_messages import mqtt
from nodered.parts.start_time import start

PARTS: dict[str, Measure] = {
    "burst": burst,
    "burst-lengths": burst_lengths,
    "lap": lap,
    "functions": functions,
    "functions-modules": modules,
    "functions-cpu": cpu_times,
    "contexts": contexts,
    "fanout": fanout,
    "splitjoin": split_join,
    "lat3": latency,
    "http": http,
    "mqtt": mqtt,
    "start": start,
    "tabs": tabs,
}
"""Part to what measures it."""
