"""A Node-RED project that controls a building's heating, written as such projects usually are.

Its 25 functions share helpers and live objects through the context, so VGD runs its tabs in
Node-RED's runtime. Its outputs depend on the readings alone, not on when they arrive.
"""

from __future__ import annotations

import inspect
import json
from collections.abc import Iterator, Sequence
from typing import Any

from nodered.flow_files import Flow
from nodered.runtimes import HOST

ROOMS = ("hall", "kitchen", "office", "lab", "store")
SET_UP = "The building is set up."
SENSORS = "gateway/readings"
ONLINE = "building/online"
ACKNOWLEDGED = "building/acknowledged"
REPORT = "building/report"
REPORT_REQUEST = "commands/report"

SETUP = {
    "helpers": """
        global.set('helpers', {
          round: (value, digits = 1) => Number(value.toFixed(digits)),
          mean: values => values.reduce((sum, value) => sum + value, 0) / values.length,
          clamp: (value, low, high) => Math.min(high, Math.max(low, value))
        });
        return msg;""",
    "settings": """
        global.set('settings', {
          comfort: 21, setback: 17, band: 0.5, heaterKw: 2, offsets: { kitchen: -0.8, lab: 0.3 }
        });
        return msg;""",
    "rooms": """
        global.set('rooms', new Map());
        global.set('alarms', new Set());
        node.log('The building is set up.');""",
}
READINGS = {
    "identify": """
        const match = msg.payload.device.match(/^(\\w+)-\\d+$/);
        if (!match) return null;
        msg.room = match[1];
        msg.time = new Date(msg.payload.time);
        return msg;""",
    "validate": """
        const missing = ['temperature', 'humidity'].filter(k => !Number.isFinite(msg.payload[k]));
        if (missing.length === 0) return msg;
        global.set('rejected', (global.get('rejected') || 0) + 1);
        return null;""",
    "calibrate": """
        msg.payload.temperature += global.get('settings').offsets[msg.room] ?? 0;
        return msg;""",
    "remember": """
        const rooms = global.get('rooms');
        if (!rooms.has(msg.room)) rooms.set(msg.room, { history: [], heating: false, kwh: 0 });
        const room = rooms.get(msg.room);
        room.history.push(msg.payload.temperature);
        if (room.history.length > 6) room.history.shift();
        room.received = Date.now();
        msg.history = [...room.history];
        return msg;""",
    "smooth": """
        const { round, mean } = global.get('helpers');
        msg.payload.average = round(mean(msg.history), 2);
        return msg;""",
    "dew point": """
        const { temperature, humidity } = msg.payload;
        const gamma = Math.log(humidity / 100) + (17.62 * temperature) / (243.12 + temperature);
        msg.payload.dewPoint = global.get('helpers').round((243.12 * gamma) / (17.62 - gamma));
        return msg;""",
    "trend": """
        const change = msg.history.at(-1) - msg.history[0];
        msg.payload.trend = ['falling', 'steady', 'rising'][Math.sign(Math.trunc(change)) + 1];
        return msg;""",
}
STATE = {
    "room state": """
        const { average, dewPoint, trend } = msg.payload;
        node.status({ fill: 'green', shape: 'dot', text: `${msg.room}: ${average} °C` });
        return { topic: `building/${msg.room}/state`, payload: { average, dewPoint, trend } };""",
}
HEATING = {
    "occupancy": """
        const motion = flow.get('motion') || {};
        if (msg.payload.motion) motion[msg.room] = msg.time;
        flow.set('motion', motion);
        msg.occupied = msg.time - motion[msg.room] < 45 * 60 * 1000;
        return msg;""",
    "set point": """
        const { comfort, setback } = global.get('settings');
        const hour = msg.time.getUTCHours();
        msg.target = msg.occupied || (hour >= 8 && hour < 17) ? comfort : setback;
        return msg;""",
    "thermostat": """
        const room = global.get('rooms').get(msg.room);
        const error = msg.target - msg.payload.average;
        if (Math.abs(error) > global.get('settings').band) room.heating = error > 0;
        msg.demand = room.heating ? error : 0;
        return msg;""",
    "valve": """
        msg.valve = global.get('helpers').clamp(Math.round(msg.demand * 4) * 10, 0, 100);
        return msg;""",
    "meter": """
        const room = global.get('rooms').get(msg.room);
        const hours = (msg.time - (room.metered ?? msg.time)) / 3600000;
        room.kwh += (hours * global.get('settings').heaterKw * msg.valve) / 100;
        room.metered = msg.time;
        return msg;""",
    "changes only": """
        if (context.get(msg.room) === msg.valve) return null;
        context.set(msg.room, msg.valve);
        return msg;""",
    "valve command": """
        const frame = Buffer.from([0x10, msg.valve, 0x10 ^ msg.valve]);
        return { topic: `building/${msg.room}/valve`, payload: frame.toString('hex') };""",
}
ALARMS = {
    "limits": """
        const { average, dewPoint, battery } = msg.payload;
        msg.checks = { cold: average < 18, damp: average - dewPoint < 4, battery: battery < 20 };
        return msg;""",
    "latch": """
        const alarms = global.get('alarms');
        for (const [kind, active] of Object.entries(msg.checks)) {
          const key = `${msg.room} ${kind}`;
          if (active === alarms.has(key)) continue;
          if (active) alarms.add(key);
          else alarms.delete(key);
          node.send({ key, active, time: msg.time });
        }""",
    "alarm text": """
        const clock = msg.time.toISOString().slice(11, 16);
        const state = msg.active ? 'raised' : 'cleared';
        return { topic: 'building/alarms', payload: `${clock} ${msg.key} ${state}` };""",
}
RECEIPTS = {
    "acknowledge": """
        const payload = msg.payload.number;
        setTimeout(() => node.send({ topic: 'building/acknowledged', payload }), 50);""",
}
WATCHDOG = {
    "silent rooms": """
        const rooms = [...(global.get('rooms') ?? [])];
        const silent = rooms.filter(([, room]) => Date.now() - room.received > 3600000);
        node.status({ text: `${rooms.length - silent.length} rooms online` });
        return [silent.map(([name]) => ({ topic: 'building/silent', payload: name }))];""",
}
REPORTS = {
    "totals": """
        const { round } = global.get('helpers');
        msg.payload = [...global.get('rooms')].map(([name, { kwh }]) => [name, round(kwh, 2)]);
        msg.payload.sort((a, b) => b[1] - a[1]);
        return msg;""",
    "report": """
        const kwh = Object.fromEntries(msg.payload);
        const alarms = [...global.get('alarms')].sort();
        const rejected = global.get('rejected');
        return { topic: 'building/report', payload: { kwh, alarms, rejected } };""",
}


def _node(tab: str, id: str, type: str, targets: Sequence[str], **fields: Any) -> dict[str, Any]:
    wires = [list(targets)] if targets else []
    return {"id": id, "type": type, "z": tab, "x": 100, "y": 100, "wires": wires, **fields}


def _chain(tab: str, bodies: dict[str, str], *last_targets: str) -> Iterator[dict[str, Any]]:
    """Yield function nodes, each wired to the next."""
    names = list(bodies)
    targets = [*([name] for name in names[1:]), last_targets]
    for name, following in zip(names, targets, strict=True):
        code = inspect.cleandoc(bodies[name])
        yield _node(tab, name, "function", following, name=name, func=code, outputs=1)


def flow(broker_port: int) -> Flow:
    """Return the project's flows. They publish to `ONLINE` once they have subscribed."""
    mqtt = {"broker": "broker", "qos": "1"}
    json_input = {**mqtt, "datatype": "json"}
    broker = {
        "id": "broker",
        "type": "mqtt-broker",
        "broker": HOST,
        "port": str(broker_port),
        "autoConnect": True,
        "protocolVersion": "4",
        "keepalive": "60",
        "cleansession": True,
        "birthTopic": ONLINE,
        "birthQos": "1",
        "birthPayload": "true",
    }
    receivers = ["identify", "acknowledge"]
    return [
        broker,
        {"id": "sensors", "type": "tab", "label": "Sensors"},
        _node("sensors", "start", "inject", ["helpers"], once=True, onceDelay=0.1, props=[]),
        *_chain("sensors", SETUP),
        _node("sensors", "readings", "mqtt in", receivers, topic=SENSORS, **json_input),
        *_chain("sensors", READINGS, "room state", "to control"),
        *_chain("sensors", STATE, "publish"),
        *_chain("sensors", RECEIPTS, "publish"),
        _node("sensors", "tick", "inject", ["silent rooms"], repeat="1", props=[]),
        *_chain("sensors", WATCHDOG, "publish"),
        _node("sensors", "to control", "link out", [], mode="link", links=["from sensors"]),
        _node("sensors", "publish", "mqtt out", [], **mqtt),
        {"id": "control", "type": "tab", "label": "Control"},
        _node("control", "from sensors", "link in", ["occupancy", "limits"], links=["to control"]),
        *_chain("control", HEATING, "command"),
        *_chain("control", ALARMS, "command", "log"),
        _node("control", "request", "mqtt in", ["totals"], topic=REPORT_REQUEST, **json_input),
        *_chain("control", REPORTS, "command"),
        _node("control", "log", "debug", [], active=True, tosidebar=True, complete="payload"),
        _node("control", "command", "mqtt out", [], **mqtt),
    ]


def reading(number: int) -> str:
    """Return a sensor's message. Each is dated five minutes after the previous one."""
    values = {
        "number": number,
        "device": f"{ROOMS[number % len(ROOMS)]}-01",
        "time": 1_700_000_000_000 + number * 300_000,
        "temperature": 16 + abs(number % 70 - 35) / 5,
        "humidity": 45 + number * 7 % 43,
        "motion": number % 7 == 0,
        "battery": 60 - number // 4,
    }
    if number % 41 == 40:
        del values["humidity"]  # a faulty reading
    return json.dumps(values)
