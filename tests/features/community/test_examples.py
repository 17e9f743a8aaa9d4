"""Real packages under ``vgd serve``, against servers on loopback.

uibuilder, redis, actionflows and modbus run the example flows that they ship. The npm packages of
the others contain no flow file, so they run the examples in their READMEs: the pictured flow of
static, the settings of swagger, the topic of opcua, the functions of sqlite and the flow of email.
Addresses are replaced before anything runs.
"""

import json
import os
import re
import sqlite3
import subprocess
import sys
from contextlib import ExitStack, closing
from pathlib import Path

import httpx
import pytest
from mail_server import PASSWORD, mail_server
from patience import PATIENCE_S
from ports import free_port
from processes import VGD, Processes, listens
from servers import Served
from waiting import wait_until
from websockets.sync.client import connect

from vgd_kernel.services.nodejs.executable import find_nodejs

pytestmark = [
    pytest.mark.long("features/community/test_core_interoperability.py"),
    pytest.mark.timeout(1200),
]

HOST = "127.0.0.1"
PACKAGES = Path(__file__).parents[2] / "artifacts" / "examples"
"""Stays between runs: only what is missing is installed."""

SETTINGS = """
const { prototype } = require('node:net').Socket;
const { connect } = prototype;
prototype.connect = function (...given) {
  const [first, second] = given.flat();
  const host = first.host ?? (typeof second === 'string' ? second : 'localhost');
  if (first.path || typeof first === 'string' || host === '127.0.0.1')
    return connect.apply(this, given);
  console.log(`Refused to dial ${host}`);
  throw new Error(`No test has set up ${host}`);
};
module.exports = { uibuilder: { telemetryEnabled: false } };
"""


class Home(ExitStack):
    """A user directory with one package, and its server."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.processes, self.debug = folder, Processes(folder), {}
        self.callback(self.processes.end)

    def install(self, package, *options):
        building = {"npm_config_build_from_source": "true", "CFLAGS": "-O0", "CXXFLAGS": "-O0"}
        variables = {**os.environ, **building, "VGD_PALETTE_DIR": str(PACKAGES)}
        subprocess.run([*VGD, "palette", "add", "-y", *options, package], env=variables, check=True)
        self.package = PACKAGES / "node_modules" / package.partition("@")[0]
        (self.folder / "node_modules").mkdir()
        (self.folder / "node_modules" / self.package.name).symlink_to(self.package)

    def example(self, file, changes=None):
        """Return the flow in a file of the package, with other fields for some types."""
        text = (self.package / file).read_text("utf-8")
        flow, _ = json.JSONDecoder().raw_decode(text, re.search(r'\[\s*\{\s*"id"', text).start())
        return [entry | (changes or {}).get(entry["type"], {}) for entry in flow]

    def readme(self, pattern):
        """Return the part of the package's README that a pattern's group matches."""
        (file,) = (each for each in self.package.iterdir() if each.name.lower() == "readme.md")
        return re.search(pattern, file.read_text("utf-8"), re.DOTALL)[1]

    def serve(self, flow, settings=""):
        tabs = {entry["z"] for entry in flow if entry.get("z")} - {entry["id"] for entry in flow}
        flow = [*({"id": id, "type": "tab"} for id in tabs), *flow]
        (self.folder / "flows.json").write_text(json.dumps(flow))
        more = f"Object.assign(module.exports, {{{settings}}});"
        (self.folder / "settings.js").write_text(SETTINGS + more)
        (self.folder / "package.json").write_text("{}")
        self.server = self.enter_context(Served(self.folder, "flows.json", "--strict"))
        self.server.next_line("Started flows")
        client = httpx.Client(base_url=self.server.url, trust_env=False, timeout=PATIENCE_S)
        self.http = self.enter_context(client)
        self.comms = self.socket("/comms")
        self.comms.send(json.dumps({"subscribe": "status/#"}))

    def socket(self, path):
        url = self.server.url.replace("http", "ws", 1) + path
        return self.enter_context(connect(url, proxy=None, max_queue=None, open_timeout=PATIENCE_S))

    def inject(self, id):
        self.http.post(f"/inject/{id}").raise_for_status()

    def _next(self, key):
        def read():
            for event in () if self.debug.get(key) else json.loads(self.comms.recv(0.1)):
                source = event["data"].get("id") if event["topic"] == "debug" else event["topic"]
                self.debug.setdefault(source, []).append(event["data"])
            return self.debug.get(key)

        return wait_until(read, key, despite=TimeoutError).pop(0)

    def shown(self, id):
        """Return the next value that a debug node shows in the editor."""
        data = self._next(id)
        is_json = data["format"].startswith(("Object", "array", "number"))
        return json.loads(data["msg"]) if is_json else data["msg"]

    def await_status(self, id, text):
        wait_until(lambda: text in self._next(f"status/{id}").get("text", ""), text)


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))  # OPC UA's certificates
    with Home(tmp_path) as made:
        yield made
    sys.stdout.write(log := "\n".join(made.server.lines))  # shown if the test fails
    assert not re.findall(r"Refused to dial.*|\[error\].*", log)


def chain(name, *nodes):
    """Return nodes that are wired in a row, with the ids NAME0, NAME1 and so on."""
    wires = [*([[f"{name}{n}"]] for n in range(1, len(nodes))), []]
    return [
        {"id": f"{name}{n}", "z": "tab", "x": n, "y": 1, "wires": wires[n], **node}
        for n, node in enumerate(nodes)
    ]


def inject(**values):
    props = [{"p": key, "v": json.dumps(value), "vt": "json"} for key, value in values.items()]
    return {"type": "inject", "props": props}


DEBUG = {"type": "debug", "active": True, "tosidebar": True, "complete": "payload"}


def test_uibuilder_serves_its_page_and_exchanges_messages_with_it(home):
    home.install("node-red-contrib-uibuilder@7.7.4")
    home.serve(home.example("examples/Quick Start Flow.json", {"uibuilder": {"url": "app"}}))
    wait_until(lambda: "uibuilder." in home.http.get("/app/").text, "the page")
    assert home.http.get("/uibuilder/uibuilder.iife.min.js").is_success
    page = home.socket("/uibuilder/vendor/socket.io/?EIO=4&transport=websocket")
    page.recv(PATIENCE_S)
    page.send('40/app,{"clientId": "test", "pathName": "/app/", "urlParams": {}}')
    wait_until(lambda: "client connect" in page.recv(PATIENCE_S))
    home.inject("03d761104c3ee12f")
    wait_until(lambda: '"topic":"uib-quick-start"' in page.recv(PATIENCE_S))
    page.send('42/app,["uiBuilderClient", {"payload": "from the page"}]')
    assert home.shown("60a8489436d0ee43")["payload"] == "from the page"


def test_static_streams_files_and_ranges(home):
    home.install("node-red-contrib-static@1.0.2")
    content = bytes(range(256)) * 8192
    (home.folder / "public").mkdir()
    (home.folder / "public/large.bin").write_bytes(content)
    route = {"type": "http in", "method": "get", "url": "/output/*"}
    missing = {"type": "http response", "statusCode": "410"}
    home.serve(chain("n", route, {"type": "static", "folder": "public"}, missing))
    assert home.http.get("/output/large.bin").content == content
    part = home.http.get("/output/large.bin", headers={"Range": "bytes=5-9"})
    assert (part.status_code, part.content) == (206, content[5:10])
    assert home.http.get("/output/none").status_code == 410


def test_swagger_describes_the_routes_of_every_tab(home):
    home.install("node-red-node-swagger@0.1.9")
    settings = home.readme(r'("swagger": \{.*?)\n4\. ')
    route, answer = {"type": "http in", "method": "get"}, {"type": "http response"}
    home.serve([
        {"id": "doc", "type": "swagger-doc", "summary": "One pump", "tags": "plant"},
        *chain("a", route | {"url": "/pumps/:id", "swaggerDoc": "doc"}, answer),
        *chain("b", route | {"url": "/plain", "z": "other"}, answer | {"z": "other"}),
    ], settings)  # fmt: skip
    paths = home.http.get("/http-api/swagger.json").json()["paths"]
    assert "parameterA" in [each["name"] for each in paths["/pumps/{id}"]["get"]["parameters"]]
    summaries = {path: methods["get"]["summary"] for path, methods in paths.items()}
    assert summaries == {"/pumps/{id}": "One pump", "/plain": "get /plain"}
    assert home.http.get("/swagger-ui/swagger-ui.html").is_success


def test_redis_runs_commands_queues_scripts_and_a_client_in_a_function(home):
    home.install("node-red-contrib-redis@1.3.9")
    port = free_port()
    home.processes.start("redis-server", "--bind", HOST, "--port", str(port), "--save", "")
    wait_until(lambda: listens(port))
    address = {"options": json.dumps({"host": HOST, "port": port})}
    home.serve(home.example("README.md", {"redis-config": address}))

    def result(button, debug):
        home.inject(button)
        return home.shown(debug)

    assert result("46f5d0c0.8a7198", "6ac31b1f.b393c4") == "OK"
    assert result("b5f040ea.800be8", "d2ea99d4.a4c51")["payload"] == "value"
    assert result("488a7f5b.a40628", "122ff416.a56b8c") == "OK"
    assert result("aff97bc7.84a578", "2f4295b5.f78d42") == {"a": "1", "b": "2"}
    assert result("9013d649.88c35", "d8bd4107.683c08")["payload"] == "Hello2222 World2222"
    assert result("6373a8a4.82bad", "31f1fcb.a6a4a04")["payload"] == {"a": 1, "b": 2}
    assert result("d1fc59dc.bd4958", "78033f6c.31797")["topic"] == "TOPIC:OK"
    assert f"tcp_port:{port}" in result("2a93e7ce.341078", "f2e9c3a0.8f181")["payload"]


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("basic", ["Hello Mars, and Solar System!"]),
        ("loop", ["Testing 0", "Testing 1", "Testing 2"]),
        ("invoke", ["Hello World"]),
    ],
)
def test_actionflows_calls_its_segments(home, name, expected):
    home.install("node-red-contrib-actionflows@2.1.2")
    # the package of the string node needs a download from outside the registry
    append = {"type": "function", "func": "msg.payload += ' World'; return msg;", "outputs": 1}
    flow = home.example(f"actionflows/demo/{name}.json", {"string": append})
    home.serve(flow)
    ids = {entry["type"]: entry["id"] for entry in flow}
    home.inject(ids["inject"])
    assert [home.shown(ids["debug"]) for _ in expected] == expected


def test_modbus_writes_and_reads_registers_over_http(home):
    home.install("node-red-contrib-modbus@5.23.3")  # later ones download from outside the registry
    port = free_port()
    changes = {
        "modbus-flex-server": {"serverAddress": HOST, "serverPort": port},
        "modbus-client": {"tcpHost": HOST, "tcpPort": port, "clientTimeout": PATIENCE_S * 1000},
    }
    home.serve(home.example("examples/Modbus-HTTP.json", changes))
    # the package drops messages until it has connected, although its status says "active"
    wait_until(
        lambda: home.http.get("/modbus/read", timeout=2).text == "[0,0,0,0]",
        despite=httpx.TimeoutException,
    )
    registers = {"unitid": 1, "address": 1, "quantity": 2}
    home.http.get("/modbus/flex/write", params={**registers, "fc": 16, "value": "[47,11]"})
    assert home.http.get("/modbus/flex/read", params={**registers, "fc": 4}).json() == [47, 11]
    assert home.http.get("/modbus/read").json() == [0, 47, 11, 0]


OPCUA_SERVER = """(async () => {
  const [, library, host, port] = process.argv;
  const server = new (require(library).OPCUAServer)({ host, hostname: host, port: Number(port) });
  await server.initialize();
  const space = server.engine.addressSpace;
  space.registerNamespace('urn:second');
  space.registerNamespace('urn:third').addVariable({
    organizedBy: space.rootFolder.objects, nodeId: 's=Counter', browseName: 'Counter',
    dataType: 'Int32', value: { dataType: 'Int32', value: 15 }
  });
  await server.start();
})()"""


def test_opcua_reads_writes_and_subscribes(home):
    home.install("node-red-contrib-opcua@0.2.354")
    port, library = free_port(), str(home.package / "node_modules/node-opcua")
    home.processes.start(str(find_nodejs().path), "-e", OPCUA_SERVER, library, HOST, str(port))
    wait_until(lambda: listens(port))
    security = {"secpol": "None", "secmode": "None", "none": True}
    flow = [
        {"id": "e", "type": "OpcUa-Endpoint", "endpoint": f"opc.tcp://{HOST}:{port}", **security}
    ]
    topic = home.readme(r"in format (\S+)")
    id, _, datatype = topic.partition(";datatype=")
    item = {"type": "OpcUa-Item", "item": id, "datatype": datatype, "value": ""}
    client = {"type": "OpcUa-Client", "endpoint": "e", "time": 100, "timeUnit": "ms"}
    flow += chain("n", item, client | {"action": "read"}, DEBUG)
    for action in ("read", "subscribe", "write"):
        flow += chain(action, inject(payload=200, action=action) | {"wires": [["n0"]]})
    flow += chain("topic", inject(topic=topic, action="read") | {"wires": [["n1"]]})
    home.serve(flow)
    home.await_status("n1", "active")
    for button in ("topic0", "read0"):
        home.inject(button)
        assert home.shown("n2") == 15
    for action, value in (("subscribe", 15), ("write", 200)):
        home.inject(f"{action}0")
        assert value in (home.shown("n2"), home.shown("n2"))  # the other one is a confirmation


def test_sqlite_runs_batches_and_prepared_statements(home):
    home.install("node-red-node-sqlite@3.0.0", "--scripts")
    query = {"type": "sqlite", "mydb": "db"}
    batch = "CREATE TABLE user_table (name, surname, user_id, user)"
    by_topic, by_params = (
        {"type": "function", "func": home.readme(rf"```\s(msg\.{name} = .*?)```") + "return msg;"}
        for name in ("topic", "params")
    )
    insert = {"sqlquery": "prepared", "sql": home.readme(r"could be: (.*?;)")}
    select = {"sqlquery": "fixed", "sql": "SELECT surname, user FROM user_table"}
    home.serve([
        {"id": "db", "type": "sqlitedb", "db": "users.db", "mode": "RWC"},
        *chain("n", inject(topic=batch), query | {"sqlquery": "batch"}, by_topic,
               query | {"sqlquery": "msg.topic"}, by_params, query | insert, query | select, DEBUG),
    ])  # fmt: skip
    assert home.http.get("/nodes/node-red-node-sqlite").is_success  # not the built-in type
    home.inject("n0")
    assert [tuple(row.values()) for row in home.shown("n7")] == [
        ("Smith", None),
        (None, "John Doe"),
    ]
    with closing(sqlite3.connect(home.folder / "users.db")) as database:
        assert database.execute("SELECT count(*) FROM user_table").fetchone() == (2,)


def test_email_logs_in_and_sends_an_attachment(home):
    home.install("node-red-node-email@5.2.5")
    mailbox = home.enter_context(mail_server())
    code = (
        home.readme(r"(const testFlows.*?)\nit\(") + "JSON.stringify([testFlows, testCredentials])"
    )
    (sender,), credentials = json.loads(subprocess.check_output([find_nodejs().path, "-p", code]))
    sender |= {"server": HOST, "port": mailbox.port, "secure": False, "name": "to@example.org"}
    sender["credentials"] = credentials["n1"] | {"password": PASSWORD}
    files = [{"filename": "levels.txt", "content": "1,2"}]
    home.serve(chain("n", inject(topic="Pump 7", payload="Stopped", attachments=files), sender))
    home.inject("n0")
    ((recipients, mail),) = wait_until(lambda: mailbox.mails)
    assert (recipients, mail["Subject"]) == (["to@example.org"], "Pump 7")
    assert mailbox.logins == [PASSWORD]
    assert [each.get_content() for each in mail.iter_attachments()] == ["1,2"]
