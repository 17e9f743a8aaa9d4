"""What function nodes ordinarily do, as chains of ten: JavaScript and the same in Python."""

from __future__ import annotations

ORDINARY: dict[str, str] = {
    # an object with a date
    "msg.payload = {reading: msg.n, time: new Date().toISOString()};\nreturn msg;": (
        "import datetime\n"
        "now = datetime.datetime.now(datetime.UTC).isoformat(timespec='milliseconds')\n"
        "msg['payload'] = {'reading': msg['n'], 'time': now}\nreturn msg\n"
    ),
    # a loop over an array
    "const samples = Array.from({length: 100}, (_, i) => i / 4);\n"
    "msg.average = samples.reduce((sum, x) => sum + x, 0) / samples.length;\nreturn msg;": (
        "samples = [i / 4 for i in range(100)]\n"
        "msg['average'] = sum(samples) / len(samples)\nreturn msg\n"
    ),
    # a regular expression
    "const match = /^([a-z]+)_(\\d+)$/.exec('pump_' + msg.n);\n"
    "msg.device = {kind: match[1], number: Number(match[2])};\nreturn msg;": (
        "import re\n"
        "match = re.match(r'([a-z]+)_(\\d+)$', f'pump_{msg[\"n\"]}')\n"
        "msg['device'] = {'kind': match[1], 'number': int(match[2])}\nreturn msg\n"
    ),
    # JSON there and back
    "msg.json = JSON.stringify(msg.payload);\nmsg.copy = JSON.parse(msg.json);\nreturn msg;": (
        "import json\n"
        "msg['json'] = json.dumps(msg['payload'])\n"
        "msg['copy'] = json.loads(msg['json'])\nreturn msg\n"
    ),
    # the node's context
    "const seen = (context.get('seen') || 0) + 1;\ncontext.set('seen', seen);\n"
    "msg.seen = seen;\nreturn msg;": (
        "seen = (context.get('seen') or 0) + 1\ncontext.set('seen', seen)\n"
        "msg['seen'] = seen\nreturn msg\n"
    ),
    # a template of text
    "msg.topic = `plant/${msg.n % 8}/pressure`;\nmsg.path = msg.topic.split('/');\nreturn msg;": (
        "msg['topic'] = f'plant/{msg[\"n\"] % 8}/pressure'\n"
        "msg['path'] = msg['topic'].split('/')\nreturn msg\n"
    ),
    # the flow's context
    "const before = flow.get('before') || 0;\nflow.set('before', msg.n);\n"
    "msg.step = msg.n - before;\nreturn msg;": (
        "before = flow.get('before') or 0\nflow.set('before', msg['n'])\n"
        "msg['step'] = msg['n'] - before\nreturn msg\n"
    ),
    # entries of an object
    "msg.axes = Object.entries({x: 1, y: 2, z: 3})"
    ".map(([axis, gain]) => ({axis, value: gain * msg.n}));\nreturn msg;": (
        "gains = {'x': 1, 'y': 2, 'z': 3}\n"
        "msg['axes'] = [{'axis': a, 'value': gain * msg['n']} for a, gain in gains.items()]\n"
        "return msg\n"
    ),
    # filter and sort
    "msg.axes = msg.axes.filter(each => each.value >= 0).sort((a, b) => b.value - a.value);\n"
    "return msg;": (
        "axes = [each for each in msg['axes'] if each['value'] >= 0]\n"
        "msg['axes'] = sorted(axes, key=lambda each: -each['value'])\nreturn msg\n"
    ),
    # a rounded conversion
    "if (typeof msg.payload === 'object') {\n"
    "  msg.payload.psi = Math.round(msg.n * 14.5038 * 10) / 10;\n}\nreturn msg;": (
        "if isinstance(msg['payload'], dict):\n"
        "    msg['payload']['psi'] = round(msg['n'] * 14.5038, 1)\nreturn msg\n"
    ),
}
"""Bodies that name no module."""

WITH_MODULES: tuple[tuple[str, str], ...] = (
    ("crypto", "msg.digest = crypto.createHash('sha256').update('n' + msg.n).digest('hex');"),
    ("path", "msg.filename = path.join('/data', String(msg.n % 8), 'readings.csv');"),
    ("querystring", "msg.query = querystring.stringify({n: msg.n, unit: 'bar'});"),
    ("os", "msg.line = msg.topic + ',' + msg.n + os.EOL;"),
    ("crypto", "msg.uuid = crypto.randomUUID();"),
)
"""A module, and what a body does with it before it returns its message."""
