"""What a Node-RED user directory has besides plain packages, and credentials that change."""

import json
import re
import shutil
import subprocess

import pytest
from npm_registry import FORM, NODE

from vgd_kernel import Flow
from vgd_kernel.features.community.installed import community_types, palette_manager
from vgd_kernel.features.community.user_settings import PackageRules
from vgd_kernel.model.checks.validation import unknown_type
from vgd_kernel.settings import secrets_folder

pytestmark = pytest.mark.asyncio


def write_node(path, *, as_package=False):
    script = path / "node.js" if as_package else path
    script.parent.mkdir(parents=True, exist_ok=True)
    script.write_text(NODE.replace("TYPE", path.stem))
    script.with_suffix(".html").write_text(FORM.replace("TYPE", path.stem))
    if as_package:
        manifest = {"name": path.name, "version": "1.0.0", "node-red": {"nodes": {"n": "node.js"}}}
        (path / "package.json").write_text(json.dumps(manifest))


async def test_a_folder_has_the_nodes_that_node_red_would_load(make_palette, tmp_path):
    palette, home = make_palette(), tmp_path / "home"
    for name in ("nodes/a.js", "nodes/deep/b.cjs", "nodes/lib/no.js", "extra/c.js"):
        write_node(home / name)
    for name in ("node_modules/d", "extra/e", "f", "more/node_modules/g"):
        write_node(home / name, as_package=True)
    (home / "nodes/helper.js").touch()
    (home / "nodes/deep/loop").symlink_to(home / "nodes")
    (home / "settings.js").write_text("exports.nodesDir = [__dirname + '/extra', 'f', 'more']")
    (home / ".config.projects.json").write_text("{}")

    types = palette.registry.in_folder(home / "projects/plant")
    scripts = {"nodes/a.js", "nodes/deep/b.cjs", "extra/c.js"}
    assert set(types.guests.versions()) == {*scripts, *"defg"}
    write_node(home / "nodes/deep/later.js")
    assert "nodes/deep/later.js" in types.guests.versions()
    assert not palette.registry.guests.versions()
    assert not types.in_folder(home, [{"type": "sandbox"}]).guests.versions()

    manager = palette_manager(palette.settings, types.guests)
    assert "lacks" in manager.answer("form", {"packages": ["nodes/a.js", "e"]})
    assert [package["name"] for package in manager.answer("list", {})["packages"]] == ["d"]
    assert manager.answer("remove", {"name": "d"})["packages"] == []


async def test_the_builder_finds_the_packages_beside_its_flow(tmp_path, monkeypatch):
    write_node(tmp_path / "node_modules/ui-base", as_package=True)
    assert Flow().registry.get("ui-base") is None
    monkeypatch.chdir(tmp_path)
    flow = Flow()
    assert flow.add("ui-base").entry["type"] == flow.ui_base().entry["type"] == "ui-base"
    assert Flow("confined", [{"id": "s", "type": "sandbox"}]).registry.get("ui-base") is None


@pytest.mark.integration
async def test_a_folder_runs_no_code_until_its_flow_does(make_palette, tmp_path, monkeypatch):
    palette, home = make_palette(), tmp_path / "home"
    write_node(home / "extra/plain.js")
    (home / "extra/plain.html").write_text("""<script>// RED.nodes.registerType('gone', {})
      RED.nodes.registerType("plain", {label() { return `${this.n}}`; }, outputs: 1 + 1,
        defaults: {n: {validate: v => /['}]/.test(v), value: 3}},
        credentials: {key: {type: 'password'}}});
      RED.nodes.registerType('com' + 'puted', {})</script>""")
    (home / "settings.js").write_text("module.exports = {nodesDir: `${__dirname}/extra`}")
    wired = {"wires": [[], [], []]}
    with monkeypatch.context() as patch:
        patch.setattr(subprocess, "Popen", lambda *_, **__: pytest.fail("a program was started"))
        types = palette.registry.in_folder(home)
        assert list(types.guests.classes) == ["plain"]
        plain = types.get("plain")
        assert plain.credential_fields == {"key": "password"}
        assert plain.model_json_schema()["properties"]["n"]["default"] == 3
        assert plain.spec.outputs.count(wired) == 3
        (tmp_path / "other").mkdir()
        (tmp_path / "other/settings.js").write_text("exports.nodesDir = find()")
        assert "computed" in palette.registry.in_folder(tmp_path / "other").broken["settings.js"]
    assert types.in_folder(home, may_run=True).get("plain").spec.outputs == 2
    assert make_palette().registry.in_folder(home).get("computed")  # from the cache


@pytest.mark.parametrize(
    ("allowed", "denied", "loads"),
    [
        ([], [], True),
        (["other"], [], True),
        ([], ["@a/*"], False),
        (["*"], ["*"], False),
        (["@a/*"], ["*"], True),
        (["@a/*"], ["@a/b"], False),
        (["@a/b@1.0.0"], ["*"], True),
        (["@a/b@2.0.0"], ["*"], False),
        (["*"], ["@a/b@2.0.0"], True),
        (["*"], ["@a/b@^1"], False),
    ],
)
async def test_the_more_specific_package_rule_wins(allowed, denied, loads):
    lists = {"allowList": allowed, "denyList": denied}
    assert PackageRules.of({"externalModules": {"palette": lists}}).loads("@a/b", "1.0.0") == loads


@pytest.mark.integration
async def test_a_subflow_module_runs_with_its_fields_secrets_and_dependencies(palette):
    body = """if (msg.payload === 'BAD') throw new Error('refused');
      flow.set('n', (flow.get('n') ?? 0) + 1);
      node.status({ text: 'seen' });
      node.warn('from inside');
      msg.payload = [msg.payload, ...['WORD', 'KEY', 'SITE'].map(k => env.get(k)), flow.get('n')];
      return msg;"""
    place = {"z": "s", "x": 1, "y": 1}
    subflow = {
        "id": "s", "type": "subflow", "name": "Greet", "meta": {"type": "greet"},
        "in": [{"wires": [{"id": "a"}]}], "out": [{"wires": [{"id": "c", "port": 0}]}],
        "status": {"wires": [{"id": "d", "port": 0}]},
        "env": [
            {"name": "WORD", "type": "str", "value": "hello"},
            {"name": "KEY", "type": "cred", "ui": {}},
        ],
        "flow": [
            {"id": "a", "type": "nested", **place, "wires": [["b"]]},
            {"id": "b", "type": "single", **place, "wires": [["c"]]},
            {"id": "c", "type": "function", "func": body, "outputs": 1, **place, "wires": [[]]},
            {"id": "d", "type": "status", **place, "wires": [[]]},
        ],
    }  # fmt: skip
    palette.add(
        "packed",
        "module.exports = RED => RED.nodes.registerSubflow(require('./subflow.json'));",
        files={"subflow.json": json.dumps(subflow)},
        **{"node-red": {"nodes": {"main": "main.js"}, "dependencies": ["nested"]}},
    )
    (palette.folder / "node_modules/packed/main.html").unlink()
    write_node(palette.folder / "node_modules/packed/node_modules/nested", as_package=True)
    write_node(palette.folder / "nodes/single.js")
    assert palette.registry.get("greet").credential_fields == {"KEY": "password"}
    entries = [
        {"id": id, "type": "greet", "WORD": id, "credentials": {"KEY": "k"}, "wires": [["out"]]}
        for id in ("one", "two")
    ]
    async with palette.run(entries) as flow:
        for id, count in (("one", 1), ("one", 2), ("two", 1)):
            payloads = [msg["payload"] for msg in await flow.ask(id, "x")]
            assert payloads == [["X", id, "k", "north", count]], flow.log
        await flow.until(lambda: flow.statuses.get("one") == "seen")
        assert "from inside" in flow.log
        assert "refused" in (await flow.ask("one", "bad"))[0]["error"]["message"]


RENEWING = """node.on('input', msg => {
  if (msg.topic === 'npm')
    return node.send({ payload: String(require('child_process').execSync('npm --version')) });
  if (msg.payload) RED.nodes.addCredentials(node.id, { token: { value: msg.payload } });
  node.send({ payload: node.credentials.token });
});"""


@pytest.mark.integration
async def test_renewed_credentials_last_until_a_person_changes_them(palette, tmp_path):
    settings = palette.settings.with_values({"store": {"state_dir": tmp_path / "state"}})
    palette.registry = palette.registry.with_guests(community_types(settings))

    def entries(token="the-first-refresh-token", **fields):
        node = {"id": "n", "type": "scripted", "code": RENEWING, "wires": [["out"]]}
        return [{**node, "credentials": {"token": token}, **fields}]

    async def token(renewed=None):
        return (await flow.ask("n", renewed))[0]["payload"]

    async with palette.run(entries()) as flow:
        assert re.match(r"\d+\.\d+\.", (await flow.ask("n", topic="npm"))[0]["payload"])
        await token("second")
        await flow.deploy(entries(name="edited"))
        assert await token("third") == {"value": "second"}
    async with palette.run(entries()) as flow:
        assert await token("fourth") == {"value": "third"}
    snapshot = flow.run.contexts.snapshot()
    assert "fourth" not in repr(snapshot)

    shutil.rmtree(secrets_folder(settings))  # another machine has only the state
    async with palette.run(entries(), snapshot=snapshot) as flow:
        assert await token() == {"value": "fourth"}
        await flow.deploy(entries("typed"))
        assert await token() == "typed"


@pytest.mark.integration
async def test_credentials_have_the_labels_of_their_form_and_a_sandbox_is_named(palette, tmp_path):
    home = tmp_path / "home"
    (home / "nodes").mkdir(parents=True)
    (home / "nodes/door.js").write_text(
        "module.exports = R => R.nodes.registerType('door', Object)"
    )
    (home / "nodes/door.html").write_text("""<script>
      RED.nodes.registerType('door', {credentials: {key: {type: 'password'}}})</script>
      <script type="text/html" data-template-name="door">
      <label for="node-input-key">Door code</label><input id="node-input-key"></script>""")
    registry = palette.registry.in_folder(home, may_run=True)
    assert registry.get("door").origin.credential_labels == (("key", "Door code"),)
    sandboxed = palette.registry.in_folder(home, [{"type": "sandbox"}])
    assert "Sandboxed flows" in str(unknown_type({"id": "d", "type": "door"}, sandboxed))
