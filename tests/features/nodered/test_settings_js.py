"""Node-RED's settings.js applies or is named, and a guard never falls away unnoticed."""

import json
import logging
import os
import ssl
import subprocess
import sys
from contextlib import asynccontextmanager

import httpx
import pytest
from nodered_cases.fixtures import make_certificate
from waiting import PATIENCE_S, until

from vgd_kernel.features.nodered.flows_file import open_runtime
from vgd_kernel.features.nodered.runtime import RuntimeFiles
from vgd_kernel.features.nodered.settings_js import apply_settings_js, read_settings_js
from vgd_kernel.features.nodered.settings_js.translation import user_settings
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.settings import Settings

pytestmark = pytest.mark.integration

UNLOADABLE = "require('a-missing-package');\n"
DEFAULTS = """flowFile: 'flows.json', flowFilePretty: true, uiPort: process.env.NO_PORT || 1880,
  diagnostics: {enabled: true, ui: true}, runtimeState: {enabled: false, ui: false}, telemetry: {},
  logging: {console: {level: 'info', metrics: false, audit: false}}, exportGlobalContextKeys: false,
  externalModules: {}, functionExternalModules: true, globalFunctionTimeout: 0, functionTimeout: 0,
  editorTheme: {palette: {}, projects: {enabled: false, workflow: {mode: 'manual'}},
    codeEditor: {lib: 'monaco', options: {}}, markdownEditor: {mermaid: {enabled: true}},
    multiplayer: {enabled: false}}, functionGlobalContext: {}, debugMaxLength: 1000,
  mqttReconnectTime: 15000, serialReconnectTime: 15000"""
PEM = "const pem = name => require('fs').readFileSync(`${__dirname}/${name}.pem`);"
ADD = {
    "t": "set",
    "p": "n",
    "pt": "global",
    "to": "$sum([1, $globalContext('n')])",
    "tot": "jsonata",
}
SHOW = {"t": "set", "p": "payload", "pt": "msg", "to": "n", "tot": "global"}
COUNTER = [
    {"id": "t", "type": "tab"},
    {"id": "i", "z": "t", "type": "http in", "method": "get", "url": "/n", "wires": [["c"]]},
    {"id": "c", "z": "t", "type": "change", "rules": [ADD, SHOW], "wires": [["o"]]},
    {"id": "o", "z": "t", "type": "http response"},
]


def apply(folder, text, start="", *, ignore=False, **tables):
    (folder / "settings.js").write_text(f"{start}module.exports = {{\n{text}}}", "utf-8")
    settings = Settings(**tables)
    js = read_settings_js(folder, settings, os.environ, ignore=ignore)
    return js, apply_settings_js(js, settings)


@asynccontextmanager
async def serving(folder, text, start="", **tables):
    """Serve the counter; yield a function that gets a path."""
    (folder / "flows.json").write_text(json.dumps(COUNTER))
    js, settings = apply(folder, text, start, network={"http_port": 0}, **tables)
    served = await open_runtime(settings, RuntimeFiles(folder), installed(), js=js)

    async def get(path, tls=False, **options):
        async with httpx.AsyncClient(verify=tls, timeout=PATIENCE_S, trust_env=False) as http:
            return await http.get(httpx.URL(served.url).join(path), **options)

    try:
        yield get
    finally:
        await served.close()


def test_node_reds_default_file_needs_no_warning_and_no_node_red(tmp_path, caplog):
    caplog.set_level(logging.INFO)
    js, settings = apply(tmp_path, DEFAULTS, network={"http_port": 0})
    assert caplog.messages == [f"Settings file: {js.file}"]
    assert not user_settings(js, settings).needs_node_red
    assert (settings.network.http_port, settings.network.mqtt_reconnect_s) == (0, 15)


def test_data_is_translated_and_the_rest_is_named(tmp_path, caplog):
    text = """uiPort: '1890', uiHost: '0.0.0.0', httpRoot: 'red', apiMaxLength: '1.5MB', lang: 'de',
      flowFile: 'a/b.json', credentialSecret: false, socketTimeout: 'soon', tcpMsgQueueSize: 5,
      editorTheme: {theme: 'dark'}, contextStorage: {redis: {module: () => 0}}, disableEditor: true,
      functionGlobalContext: {a: [1, null], os: require('os'), day: {first: new Date()}}"""
    js, settings = apply(
        tmp_path, text, "console.log('hi');", network={"tcp_message_queue_size": 7}
    )
    expected = {
        "http_port": 1890, "http_host": "127.0.0.1", "http_node_root": "/red/", "admin_root": "red",
        "http_body_limit_bytes": 1_572_864, "encrypt_credentials": False, "editor": False,
        "tcp_message_queue_size": 7,
    }  # fmt: skip
    assert {name: settings.value(name) for name in expected} == expected
    assert js.flow_file() == tmp_path / "a/b.json"
    assert (js.globals, js.live_globals) == ({"a": [1, None]}, ("os", "day"))
    for name in (
        "uiHost",
        "lang",
        "socketTimeout",
        "tcpMsgQueueSize",
        "editorTheme.theme",
        ".redis",
    ):
        assert name in caplog.text


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("start", "setting", "name"),
    [
        (UNLOADABLE, "httpNodeMiddleware(req, res, next) { next() }", "httpNodeMiddleware"),
        (UNLOADABLE, "'adminAuth': {type: 'credentials'}", "adminAuth"),
        (UNLOADABLE, "httpAdminRoot: false", "httpAdminRoot: false"),
        (UNLOADABLE, "ui: {middleware: [() => 0]}", "ui.middleware"),
        (UNLOADABLE, "dashboard: {ioMiddleware: () => 0}", "dashboard.ioMiddleware"),
        (UNLOADABLE, "...require('./real')", "another file"),
        ("", "httpNodeAuth: {user: 'u', pass: 'plain'}", "httpNodeAuth"),
        ("", "httpNodeAuth: {user: process.env.UNSET, pass: process.env.UNSET}", "httpNodeAuth"),
        ("", "httpStatic: '.', httpStaticAuth: {}", "httpStaticAuth"),
        ("", "adminAuth: {type: 'strategy'}", "adminAuth"),
        ("", "https: () => ({})", "https"),
        ("", "https: {key: 'a', cert: 'b'}", "https"),
        ("", "nodesExcludes: ['90-exec.js']", "nodesExcludes"),
    ],
)
async def test_a_guard_that_cannot_apply_stops_the_start(tmp_path, start, setting, name):
    with pytest.raises(FlowError, match=f"{name}.*--ignore-settings-js"):
        async with serving(tmp_path, setting, start):
            pass
    assert apply(tmp_path, setting, start, ignore=True)[1] == Settings()


def test_comments_and_addresses_are_no_guards(tmp_path, caplog):
    text = "// adminAuth: {},\n/** https:\n httpNodeAuth */\nhttpAdminRoot: '/a', b: 'https://x'"
    apply(tmp_path, text, UNLOADABLE)
    assert "a-missing-package" in caplog.text


@pytest.mark.parametrize("serve", [{"admin": False}, {"admin_token": "x" * 32}])
def test_an_admin_api_with_its_own_guard_starts(tmp_path, serve, caplog):
    apply(tmp_path, "adminAuth: {type: 'strategy'}", serve=serve)
    assert "not applied: adminAuth.strategy" in caplog.text


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("setting", "statuses"),
    [
        ("httpNodeRoot: false", (404, 200)),
        ("httpAdminRoot: false", (200, 404)),
        ("adminAuth: {}", (200, 401)),
        ("adminAuth: {default: async () => ({permissions: 'read'})}", (200, 200)),
        ("adminAuth: {default() { throw new Error('down') }}", (200, 401)),
        ("httpNodeAuth: {user: 'u', pass: 'a'.repeat(32)}", (401, 200)),
        ("httpAdminAuth: {user: 'u', pass: 'a'.repeat(32)}", (401, 401)),
        ("requireHttps: true", (302, 302)),
    ],
)
async def test_what_a_stranger_gets_from_a_flow_and_the_admin_api(tmp_path, setting, statuses):
    async with serving(tmp_path, setting) as get:
        assert ((await get("/n")).status_code, (await get("/flows")).status_code) == statuses


@pytest.mark.asyncio
async def test_https_checks_clients_and_follows_a_renewed_certificate(tmp_path, caplog):
    def trusting(*, identifies):
        context = ssl.create_default_context(cafile=tmp_path / "cert.pem")
        if identifies:
            context.load_cert_chain(tmp_path / "client/cert.pem", tmp_path / "client/key.pem")
        return context

    caplog.set_level(logging.INFO)
    (tmp_path / "client").mkdir()
    for folder in (tmp_path, tmp_path / "client"):
        await make_certificate(folder)
    text = """httpsRefreshInterval: 0.0001, https: async () =>
      ({key: pem('key'), cert: String(pem('cert')), ca: [pem('client/cert')], requestCert: true})"""
    async with serving(tmp_path, text, PEM) as get:
        assert (await get("/n", trusting(identifies=True))).text == "1"
        with pytest.raises((httpx.TransportError, ssl.SSLError)):
            await get("/n", trusting(identifies=False))
        await make_certificate(tmp_path)
        await until(lambda: "was refreshed" in caplog.text)
        assert (await get("/n", trusting(identifies=True))).text == "2"


@pytest.mark.asyncio
@pytest.mark.parametrize("other", ["", "memory: {module: 'memory'}"])
async def test_values_of_a_state_file_join_those_that_node_red_stored(tmp_path, other):
    file = tmp_path / "context/global/global.json"
    file.parent.mkdir(parents=True)
    file.write_text('{"n": 4711, "kept": true}', "utf-8-sig")
    stores = f"contextStorage: {{default: {{module: 'localfilesystem'}}, {other}}}"
    for text, count in (("", "1"), (stores, "2"), (stores, "3")):
        async with serving(tmp_path, text, serve={"state": "state.sqlite"}) as get:
            assert (await get("/n")).text == count
    assert json.loads(file.read_text()) == {"n": 3, "kept": True}
    assert json.loads((tmp_path / "context-replaced.json").read_text())[0]["value"] == 4711


def test_the_command_refuses_before_it_listens(tmp_path):
    (tmp_path / "settings.js").write_text("exports.httpNodeAuth = {user: 'u'}", "utf-8")
    command = [sys.executable, "-m", "vgd_kernel.cli.main", "serve", "flows.json", "--port", "0"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 2
    assert "httpNodeAuth" in done.stderr
