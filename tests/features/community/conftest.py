"""Tiny npm packages that the tests write, and real runs of them in Node-RED's runtime."""

import asyncio
import json
from contextlib import asynccontextmanager

import pytest
from ports import free_port
from scripted_nodes import FORM, SCRIPTED, SCRIPTED_FORMS
from waiting import until

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import make_services
from vgd_kernel.features.community.installed import community_types
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import installed
from vgd_kernel.settings import Settings, process_environment
from vgd_kernel.toolkit.telemetry.events import DebugMessage, LogRecord, StatusChanged


class Palette:
    """A folder of packages."""

    def __init__(self, folder, **nodejs):
        self.port = free_port()
        self.folder = folder
        self.settings = Settings(
            nodejs={"palette_dir": folder, **nodejs}, network={"http_port": self.port}
        )
        self.registry = installed().with_guests(community_types(self.settings))

    def add(self, name, script, html=None, *, files=(), **manifest):
        package = self.folder / "node_modules" / name
        manifest = {"name": name, "version": "1.0.0", **manifest}
        contents = {
            "package.json": json.dumps({"node-red": {"nodes": {"main": "main.js"}}, **manifest}),
            "main.js": script,
            "main.html": html or FORM.format(type=json.dumps(name), more=""),
            **dict(files),
        }
        for path, text in contents.items():
            (package / path).parent.mkdir(parents=True, exist_ok=True)
            (package / path).write_text(text, "utf-8")
        listing = self.folder / "package.json"
        listing.write_text(json.dumps({"dependencies": {name: manifest["version"]}}))

    def add_handler(self, name, body, **manifest):
        """Add a package with one type of its name, which runs a body for each message."""
        script = f"""module.exports = (RED) => RED.nodes.registerType("{name}", function (config) {{
          RED.nodes.createNode(this, config);
          this.on("input", (msg) => {{ {body} }});
        }});"""
        self.add(name, script, **manifest)

    def add_scripted(self):
        self.add("scripted", SCRIPTED, SCRIPTED_FORMS)

    @asynccontextmanager
    async def run(self, entries, services=(), *, settles=True, **options):
        watched = Watched()
        options = RunOptions(
            observer=watched.observe,
            services={**make_services(self.settings), **dict(services)},
            environment=process_environment(),
            **options,
        )
        watched.run = await start(document(entries), self.registry, options)
        try:
            if settles:
                await watched.idle()
            yield watched
        finally:
            await watched.run.stop()


def document(entries):
    """Put entries on a tab, with a debug node ``out`` that all errors go to as well."""
    tab = {"id": "t", "type": "tab", "label": "T", "env": [{"name": "SITE", "value": "north"}]}
    out = {"id": "out", "type": "debug", "complete": "true"}
    catch = {"id": "catch", "type": "catch", "wires": [["out"]]}
    placed = [each if each["type"] == "subflow" else {"z": "t", **each} for each in entries]
    return FlowDocument([tab, *placed, {"z": "t", **out}, {"z": "t", **catch}])


class Watched:
    """A run and what it has told."""

    def __init__(self):
        self.messages, self.statuses, self.log = [], {}, []
        self.engine_notes = []
        self._changed = asyncio.Event()

    def observe(self, event):
        if isinstance(event, DebugMessage):
            self.messages.append(event.msg)
        elif isinstance(event, StatusChanged):
            self.statuses[event.node] = event.text
        elif isinstance(event, LogRecord):
            notes = ("runs in Node-RED's runtime.", "moves back from Node-RED's runtime")
            notes += ("Restored in ", "If restored state blocks")
            is_note = event.level == "info" and any(each in event.text for each in notes)
            (self.engine_notes if is_note else self.log).append(event.text)
        self._changed.set()

    async def until(self, holds):
        await until(holds, woken_by=self._changed)

    async def idle(self):
        assert await self.run.idle(120)

    async def ask(self, node, payload=None, **more):
        """Send one message; return what has reached ``out`` when the run is idle again."""
        self.messages.clear()
        self.run.send(node, {"payload": payload, **more})
        await self.idle()
        return list(self.messages)

    async def deploy(self, entries, kind="nodes"):
        await self.run.deploy(document(entries), kind)
        await self.idle()


@pytest.fixture(scope="session")
def compiled(tmp_path_factory):
    """Node.js's compile cache, so that Node-RED's runtime is compiled once."""
    return tmp_path_factory.mktemp("compiled")


@pytest.fixture
def make_palette(tmp_path, compiled):
    (tmp_path / ".cache").mkdir()
    (tmp_path / ".cache/compiled").symlink_to(compiled)
    return lambda **nodejs: Palette(tmp_path, **nodejs)


@pytest.fixture
def palette(make_palette):
    made = make_palette()
    made.add_scripted()
    return made
