"""``vgd serve`` on user directories with a settings.js; the expected answers are Node-RED 5's."""

import gzip
import json
import os
import signal
from pathlib import Path

import bcrypt
import httpx
import pytest
from npm_registry import FORM
from scripted_nodes import core, function, guest, on_tab, write_scripted
from servers import Served
from waiting import PATIENCE_S, wait_until
from websockets.exceptions import InvalidHandshake
from websockets.sync.client import connect

pytestmark = pytest.mark.integration

HASH = bcrypt.hashpw(b"letmein", bcrypt.gensalt(4)).decode()
FAMILY = ("family", "letmein")
KEY = {"X-Key": "k"}

PLAIN = """process.env.PLANT = 'line-7';
module.exports = {
  flowFile: 'plant.json', httpAdminRoot: 'admin', httpNodeRoot: '/api', credentialSecret: 'own',
  httpNodeAuth: {user: 'family', pass: 'HASH'}, httpStaticAuth: {user: 'guest', pass: 'HASH'},
  httpNodeCors: {origin: [/\\.example$/], methods: 'GET,PUT'},
  httpStaticRoot: '/files',
  httpStatic: [{path: __dirname + '/public', root: 'a', options: {maxAge: '1h'}}, 'public'],
  adminAuth: {type: 'credentials', default: {permissions: 'settings.read'},
    users: [{username: 'ann', password: 'HASH', permissions: 'read'}]},
  contextStorage: {default: 'disk', disk: {module: 'localfilesystem'}, fast: {module: 'memory'},
    other: {module: 'localfilesystem', config: {base: 'other'}}},
  exportGlobalContextKeys: false, functionGlobalContext: {site: {name: 'north'}}
};"""
COUNT = """flow.set('kwh', flow.get('kwh') + 1);
msg.payload = [flow.get('kwh'), context.get('n', 'other'), env.get('PLANT')];"""

LIVE = """const users = {ann: {username: 'ann', permissions: '*'},
  bob: {username: 'bob', permissions: 'read'}};
module.exports = {
  flowFile: 'plant.json', httpAdminRoot: '/admin', httpNodeRoot: '/api', cloudRegion: 'eu',
  httpNodeAuth: (req, res, next) =>
    req.get('X-Key') ? (req.user = 'keyed', next()) : res.sendStatus(403),
  httpNodeMiddleware: [(req, res, next) => req.query.deny ? res.sendStatus(418) : next()],
  httpAdminMiddleware(req, res, next) {
    if (req.query.deny) return res.status(418).send(req.ip);
    if (req.query.as) req.headers.authorization = 'Bearer of-' + req.query.as;
    res.set('X-Pid', process.pid);
    next();
  },
  webSocketNodeVerifyClient: info => info.req.url.endsWith('?ok'),
  adminAuth: {type: 'credentials', users: async name => users[name],
    authenticate: async (name, password) => password === 'letmein' ? users[name] : null,
    tokens: async token => users[token.split('of-')[1]]},
  httpStatic: ['public', {path: 'public', root: '/api/files'},
    {path: 'public', root: '/own',
      middleware: (req, res, next) => req.query.deny ? res.sendStatus(418) : next()}],
  contextStorage: {default: {module: 'localfilesystem'}},
  functionGlobalContext: {double: n => 2 * n, site: {name: 'north'}}
};"""
DOUBLE = """global.set('kwh', global.get('double')(global.get('kwh')));
msg.payload = [global.get('kwh'), global.get('site.name'), msg.req.user, msg.req.ip];"""
CLOUD = """module.exports = RED => {
  const needs = RED.auth.needsPermission;
  const who = (req, res) => res.json([req.user.username, req.body]);
  RED.httpAdmin.get('/cloud/callback', (req, res) => res.send(RED.settings.cloudRegion));
  RED.httpAdmin.post('/cloud/save', needs('cloud.write'), who);
  RED.httpNode.get('/cloud/private', needs('cloud.read'), (req, res) => res.end());
  RED.httpNode.use((req, res, next) => next());
  RED.nodes.registerType('cloud', function (config) {
    RED.nodes.createNode(this, config);
    this.on('input', ({res}) => res._res.cookie('a', 'b').write('first\\n'));
  });
};"""


def route(tab, code="", **middle):
    return [
        {"id": tab, "type": "tab", "label": tab},
        {
            "id": f"{tab}i",
            "type": "http in",
            "method": "get",
            "url": f"/{tab}",
            "wires": [[f"{tab}f"]],
        },
        {
            "id": f"{tab}f",
            "type": "function",
            "func": f"{code}; return msg",
            "outputs": 1,
            "wires": [[f"{tab}o"]],
            **middle,
        },
        {"id": f"{tab}o", "type": "http response", "wires": []},
    ]


def echo():
    return [
        {"id": "echo", "type": "tab"},
        {"id": "ws", "type": "websocket-listener", "path": "/live", "wholemsg": "false"},
        {"id": "wi", "type": "websocket in", "server": "ws", "wires": [["wo"]]},
        {"id": "wo", "type": "websocket out", "server": "ws", "wires": []},
    ]


def directory(folder, settings, tabs, files):
    flows = [
        {**entry, "z": tab[0]["id"], "x": 1, "y": 1} if "wires" in entry else entry
        for tab in tabs
        for entry in tab
    ]
    common = {
        "settings.js": settings.replace("HASH", HASH),
        "plant.json": flows,
        "public/plan.svg": "<svg/>",
    }
    for name, content in (common | files).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
    return folder


def client(served):
    return httpx.Client(
        base_url=served.url.removesuffix("/admin"), timeout=PATIENCE_S, trust_env=False
    )


def log_in(http, name, password="letmein"):
    form = {"client_id": "node-red-admin", "grant_type": "password", "scope": ""}
    answer = http.post("/admin/auth/token", json={**form, "username": name, "password": password})
    return {"Authorization": f"Bearer {answer.json().get('access_token')}"}


def open_socket(http, path):
    url = str(http.base_url.join(path)).replace("http", "ws", 1)
    return connect(url, open_timeout=PATIENCE_S, proxy=None)


def echoes(http, path):
    with open_socket(http, path) as socket:
        socket.send("hi")
        return socket.recv(PATIENCE_S) == "hi"


def test_a_relayed_request_describes_the_clients_connection(tmp_path):
    code = "msg.payload = [msg.req.get('connection'), msg.req.socket.localPort]"
    directory(tmp_path, PLAIN, [route("ends", code)], {})
    with Served(tmp_path, "plant.json") as served, client(served) as http:
        served.next_line("Started flows")
        assert http.get("/api/ends", auth=FAMILY).json() == ["keep-alive", http.base_url.port]


@pytest.mark.parametrize("processes", [1, pytest.param(2, marks=pytest.mark.long)])
def test_plain_settings_apply_to_python_tabs(tmp_path, processes):
    stored = {"context/count/flow.json": {"kwh": 4711}, "other/count/countf.json": {"n": 3}}
    tabs = [route("count", COUNT), route("site", "msg.payload = global.get('site.name')"), echo()]
    directory(tmp_path, PLAIN, tabs, stored)
    with Served(tmp_path, "plant.json", "--processes", processes) as served, client(served) as http:
        served.next_line("Started flows")
        assert http.get("/api/count", auth=FAMILY).json() == [4712, 3, "line-7"]
        assert http.get("/api/site", auth=FAMILY).text == "north"
        for path in ("/api/count", "/API/count", "/api/none", "/files/plan.svg"):
            assert http.get(path).status_code == 401
            assert http.get(path, auth=("family", "wrong")).status_code == 401
        assert http.get("/elsewhere").status_code == 404
        assert echoes(http, "/api/live")

        preflight = http.options("/api/count", headers={"Origin": "https://a.example"}).headers
        assert preflight["Access-Control-Allow-Origin"] == "https://a.example"
        assert preflight["Access-Control-Allow-Methods"] == "GET,PUT"
        for path, age in (("/files/a/plan.svg", 3600), ("/files/plan.svg", 0)):
            file = http.get(path, auth=("guest", "letmein"))
            assert (file.text, file.headers["Cache-Control"]) == (
                "<svg/>",
                f"public, max-age={age}",
            )

        assert http.get("/admin/settings").json()["flowEncryptionType"] == "user"
        assert http.get("/admin/flows", headers=log_in(http, "ann", "wrong")).status_code == 401
        ann = log_in(http, "ann")
        assert "site" not in http.get("/admin/context/global", headers=ann).text
        assert http.get("/admin/flows", headers=ann).status_code == 200
        assert http.post("/admin/flows", json=[], headers=ann).status_code == 401
    assert (tmp_path / "context/count/flow.json").read_text() == '{\n    "kwh": 4712\n}'
    assert not [line for line in served.lines if "not applied" in line or "[error]" in line]


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    package = "node_modules/node-red-contrib-cloud"
    manifest = {
        "name": "node-red-contrib-cloud",
        "version": "1.0.0",
        "node-red": {"nodes": {"cloud": "cloud.js"}},
    }
    files = {
        "context/global/global.json": {"kwh": 21},
        f"{package}/package.json": manifest,
        f"{package}/cloud.js": CLOUD,
        f"{package}/cloud.html": "<script>RED.nodes.registerType('cloud', {inputs: 1})</script>",
        f"{package}/resources/logo.txt": "logo",
    }
    tabs = [route("double", DOUBLE), route("core"), route("events", type="cloud"), echo()]
    folder = directory(tmp_path_factory.mktemp("live"), LIVE, tabs, files)
    with Served(folder, "plant.json", "--processes", 2) as server:
        yield server
    assert not [line for line in server.lines if "Traceback" in line or "ASGI" in line]


@pytest.fixture
def http(served):
    with client(served) as http:
        wait_until(lambda: any("Started flows" in line for line in served.lines))
        assert http.get("/api/core", headers=KEY).status_code == 200  # it waits for Node.js
        yield http


def test_functions_see_live_globals_stored_values_and_what_middleware_found(http):
    answer = http.get("/api/double", headers={**KEY, "X-Forwarded-For": "192.0.2.1"})
    assert answer.json() == [42, "north", "keyed", "127.0.0.1"]


def test_middleware_guards_core_routes_and_static_files(http):
    for path in ("/api/core", "/api/files/plan.svg", "/api/none"):
        assert http.get(path).status_code == 403
    assert http.get("/%61pi/files/plan.svg").is_client_error
    assert http.get("/api/core?deny=1", headers=KEY).status_code == 418
    assert http.get("/own/plan.svg?deny=1").status_code == 418
    assert http.get("/api/files/plan.svg", headers=KEY).text == "<svg/>"
    assert http.get("/own/plan.svg").text == "<svg/>"
    assert http.head("/own/plan.svg").headers["Content-Length"] == "6"
    assert http.get("/own/none").status_code == 404


def test_websockets_are_verified(http):
    assert echoes(http, "/api/live?ok")
    with pytest.raises(InvalidHandshake, match="401"):
        echoes(http, "/api/live")


def test_the_admin_api_asks_middleware_and_login_functions(http):
    assert http.get("/admin/flows?deny=1&as=ann").text == "127.0.0.1"
    assert http.get("/admin/flows?as=bob").status_code == 200
    assert http.get("/admin/flows?as=eve").status_code == 401
    assert http.get("/admin/flows", headers=log_in(http, "ann", "wrong")).status_code == 401
    assert http.post("/admin/flows", json=[], headers=log_in(http, "bob")).status_code == 401
    large, ann = {"note": "x" * 2_000_000}, log_in(http, "ann")
    assert http.post("/admin/settings/user", json=large, headers=ann).is_success
    assert http.get("/admin/settings/user", headers=ann).json() == large
    with open_socket(http, "/admin/comms") as socket:
        socket.send('{"auth": "of-bob"}')
        assert json.loads(socket.recv(PATIENCE_S)) == {"auth": "ok"}


def test_packages_serve_admin_routes_and_resources_with_their_permissions(http):
    assert http.get("/admin/cloud/callback").text == "eu"
    assert http.get("/admin/cloud/callback?deny=1").status_code == 418
    assert http.get("/admin/resources/node-red-contrib-cloud/logo.txt").text == "logo"
    assert http.get("/admin/resources/node-red-contrib-cloud/..%2fcloud.js").status_code == 404
    assert http.post("/admin/cloud/save?as=ann", json={"a": 1}).json() == ["ann", {"a": 1}]
    assert http.post("/admin/cloud/save?as=bob").status_code == 401
    assert (
        http.post("/admin/cloud/save", headers={"X-VGD-Caller": '{"scope":["*"]}'}).status_code
        == 401
    )
    assert http.get("/api/cloud/private", headers=KEY).status_code == 401
    assert http.get("/api/cloud/private", headers=KEY | log_in(http, "bob")).status_code == 200


def test_a_package_streams_a_response_that_never_ends(http):
    with http.stream("GET", "/api/events", headers=KEY) as answer:
        assert (next(answer.iter_lines()), answer.cookies["a"]) == ("first", "b")


def test_a_deployment_replaces_the_routes_of_node_red(http):
    def deploy(text):
        headers = {"Node-RED-Deployment-Type": "nodes"}
        assert http.post("/admin/flows?as=ann", json=json.loads(text), headers=headers).is_success

    before = http.get("/admin/flows?as=ann").text
    deploy(before.replace('"/core"', '"/moved/:id"'))
    assert http.get("/api/moved/7", headers=KEY).status_code == 200
    assert http.get("/api/core", headers=KEY).status_code == 404
    deploy(before)
    assert http.get("/api/core", headers=KEY).status_code == 200


def test_requests_are_refused_until_the_process_of_middleware_is_back(http):
    with pytest.raises(InvalidHandshake):
        echoes(http, "/admin/comms?deny=1")
    os.kill(int(http.get("/admin/auth/login").headers["X-Pid"]), signal.SIGKILL)

    def is_back():
        status = http.get("/admin/auth/login?deny=1").status_code
        assert status in (418, 502, 503)
        return status == 418

    wait_until(is_back)


def package(name, script):
    manifest = {"name": name, "version": "1.0.0", "node-red": {"nodes": {"n": "n.js"}}}
    files = {"package.json": manifest, "n.js": script, "n.html": FORM.replace("TYPE", name)}
    return {f"node_modules/{name}/{file}": content for file, content in files.items()}


@pytest.mark.parametrize("processes", [1, pytest.param(2, marks=pytest.mark.long)])
def test_unused_packages_are_loaded_and_denied_modules_are_not(tmp_path, processes):
    settings = """module.exports = {cloudRegion: 'eu', functionGlobalContext: {live: () => 1},
      externalModules: {modules: {allowList: ['os'], denyList: ['*']}}}"""

    def uses(tab, module, code=""):
        return route(tab, code, libs=[{"var": "m", "module": module}])

    tabs = [
        uses("allowed", "os", "msg.payload = typeof m.EOL"),
        uses("python", "node:zlib", "'replicated'"),  # which keeps it out of Node-RED's runtime
        uses("island", "fs/promises", "global.get('live')"),
    ]
    files = package("cloud", CLOUD) | package("broken", "throw new Error('no luck')")
    directory(tmp_path, settings, tabs, files)
    with Served(tmp_path, "plant.json", "--processes", processes) as served, client(served) as http:
        served.next_line("Started flows")
        assert http.get("/cloud/callback").text == "eu"
        assert http.get("/allowed").text == "string"
        for text in ("'node:zlib' is not allowed", "'fs/promises' is not allowed", "no luck"):
            wait_until(lambda text=text: any(text in line for line in served.lines), text)
        http.post("/flows", json=[]).raise_for_status()
        assert http.get("/cloud/callback").text == "eu"
        form = {"node": "new", "name": "admin", "args": {"method": "GET", "path": "cloud/callback"}}
        assert http.post("/vgd-editor/ask/node.do", json=form).json()["status"] == 200


@pytest.mark.long
def test_an_unused_package_that_ends_node_js_is_left_out(tmp_path):
    files = package("cloud", CLOUD) | package("fatal", "process.reallyExit(3)")
    directory(tmp_path, "exports.cloudRegion = 'eu'", [route("core", "msg.payload = 'up'")], files)
    with Served(tmp_path, "plant.json") as served, client(served) as http:
        served.next_line("Could not load fatal")
        assert http.get("/core").text == "up"
        wait_until(lambda: http.get("/cloud/callback").text == "eu")


@pytest.mark.long
def test_the_sandbox_applies_in_every_process_and_loads_no_unused_package(tmp_path):
    tabs = [route(tab, "msg.payload = env.get('PLANT') ?? 'hidden'") for tab in ("one", "two")]
    rules = '[sandbox]\nconfine = "deployments"\nsandbox_nodes = ["http in", "http response"]'
    directory(tmp_path, "", tabs, package("cloud", CLOUD) | {"vgd.toml": rules})
    variables = os.environ | {"PLANT": "line-7"}
    with (
        Served(tmp_path, "plant.json", "--processes", 2, environment=variables) as served,
        client(served) as http,
    ):
        served.next_line("Started flows")
        assert any("Process 1 runs" in line for line in served.lines)
        assert [http.get(path).text for path in ("/one", "/two")] == ["hidden"] * 2
        assert http.get("/cloud/callback").status_code == 404


@pytest.mark.long
@pytest.mark.parametrize("stores", ["undefined", "{default: {module: 'localfilesystem'}}"])
def test_the_state_of_a_version_without_islands_opens_whole(tmp_path, stores):
    """That version wrote the file, with one value in each context of these nodes."""
    reads = """for (const store of [context, context.flow, context.global]) {
      const v = store.get('%s');
      v.n++;
      store.set('%s', v);
      msg.payload = msg.all = [...(msg.all ?? []), [v.n, v.d.getTime(), `${v.b}`, v.big.length]];
    }"""
    flows = on_tab(
        core("in", "http in", "f", url="/a", method="get"),
        function("f", reads.replace("%s", "f"), "g"),
        guest("g", "s1", body=reads.replace("%s", "g")),
        core("s1", "subflow:s", "out"),
        function("i", reads.replace("%s", "s"), z="s"),
        core("out", "http response"),
        core("catch", "catch", "out"),
    )
    ends = {"in": [{"wires": [{"id": "i"}]}], "out": [{"wires": [{"id": "i", "port": 0}]}]}
    flows.append({"id": "s", "type": "subflow", **ends})
    write_scripted(
        directory(tmp_path, f"exports.contextStorage = {stores}", [], {"plant.json": flows})
    )
    old = Path(__file__).with_name("state_before_islands.sqlite.gz")
    (tmp_path / "state.sqlite").write_bytes(gzip.decompress(old.read_bytes()))
    with (
        Served(tmp_path, "plant.json", "--state", "state.sqlite") as served,
        client(served) as http,
    ):
        served.next_line("Started flows")
        assert http.get("/a").json() == [[2, 5, "x", 2000]] * 9


def test_a_function_with_a_module_shares_objects_with_its_tab(tmp_path):
    code = """msg.state = flow.get('state') ?? {seen: false};
    flow.set('state', msg.state);
    msg.payload = {...msg.state};"""
    tab = route("shared", code, libs=[{"var": "os", "module": "os"}])
    rule = {"t": "set", "p": "state.seen", "pt": "msg", "to": "true", "tot": "bool"}
    tab.append({**tab[2], "id": "mark", "type": "change", "rules": [rule]})
    tab[2]["wires"] = [["mark"]]
    directory(tmp_path, "", [tab], {})
    with Served(tmp_path, "plant.json") as served, client(served) as http:
        served.next_line("Started flows")
        assert [http.get("/shared").json()["seen"] for _ in range(2)] == [False, True]


def test_an_authenticate_function_does_not_lock_out_the_users_of_vgd_toml(tmp_path):
    settings = """const ann = {username: 'ann', password: 'HASH', permissions: '*'};
    module.exports = {httpAdminRoot: '/admin', adminAuth: {type: 'credentials', users: [ann],
      authenticate: async (name, password) => name + password === 'ann123456' ? ann : null}};"""
    toml = f'[[serve.admin_users]]\nusername = "eve"\npassword = "{HASH}"\n'
    directory(tmp_path, settings, [], {"vgd.toml": toml})
    with Served(tmp_path, "plant.json") as served, client(served) as http:
        for name, password, status in (
            ("ann", "123456", 200),
            ("ann", "letmein", 401),  # only the function decides on the users of settings.js
            ("ann", "", 401),
            ("eve", "wrong", 401),
            ("eve", "letmein", 200),
        ):
            response = http.get("/admin/flows", headers=log_in(http, name, password))
            assert response.status_code == status, (name, password)
