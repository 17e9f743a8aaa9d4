"""Deployments with their own packages, on workers that share no files with the server."""

import asyncio
import contextlib
import shutil

import pytest
import pytest_asyncio
from deployment_site import DeploymentSite
from waiting import until
from wheels import wheel

from vgd_kernel.features.deployments.bundle_manager import BundleManager
from vgd_kernel.features.deployments.origin import Origin
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.worker.worker import host_flows
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.prepared import Prepared
from vgd_kernel.features.environments.settings import EnvironmentSettings
from vgd_kernel.features.environments.uv import PackageError
from vgd_kernel.model import installed
from vgd_kernel.services.confinement.service import ForkedSandboxes
from vgd_kernel.services.confinement.zygotes import close_zygotes
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.security.confinement import Sandboxes

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]

VERSION = "import gauge\nreturn {'payload': gauge.VERSION}"
WITH_HELPER = "import gauge, helper\nreturn {'payload': gauge.VERSION + helper.NAME}"


def flow(code, *packages, files=()):
    declared = {"type": "python environment", "packages": list(packages), "files": list(files)}
    return [
        {"id": "tab", "type": "tab"},
        {"id": "in", "type": "inject", "z": "tab", "wires": [["code"]]},
        {"id": "code", "type": "python", "z": "tab", "code": code, "wires": [["out"]]},
        {"id": "out", "type": "debug", "z": "tab", "wires": []},
        *([{"id": "env", **declared}] if packages or files else []),
    ]


class Site(DeploymentSite):
    journal_size = 10_000

    async def add_worker(self, name, **settings):
        cache = Cache(self.folder / name, EnvironmentSettings(**settings))
        services, stack = {Cache: cache, Sandboxes: ForkedSandboxes()}, contextlib.AsyncExitStack()
        options = WorkerOptions("", name=name, labels={"role": "meter"}, host="127.0.0.1")
        hosting = host_flows(options, installed(), services, {}, on_shutdown=list, on_scheduler=str)
        self.workers[name] = stack, await stack.enter_async_context(hosting)

    async def put(self, name, entries, files=None, *, each=False, **options):
        (folder := self.folder / "flows" / name).mkdir(parents=True, exist_ok=True)
        for file, text in (files or {}).items():
            (folder / file).write_text(text)
        placement = Placement(labels={"role": "meter"}, each=each, bring_packages=True)
        options = {"placement": placement, "rollout": RolloutPlan(), **options}
        await self.service.put(name, entries, origin=Origin(folder=str(folder)), **options)

    def condition(self, name):
        return self.service.describe(name)["condition"]

    async def settled(self, name):
        await until(lambda: self.condition(name)["state"] not in ("starting", "waiting"))
        return self.condition(name)

    async def ask(self, name, device="", node="code", **msg):
        def outputs():
            bodies = (
                record.body for record in self.service.journal(name).recent(self.journal_size)
            )
            return [b.get("value", b) for b in bodies if "value" in b or b.get("level") == "error"]

        count = len(outputs())
        await self.service.send(name, node, msg, device)
        return (await until(lambda: outputs()[count:]))[0]

    async def result(self, name):
        assert await self.settled(name) == {"state": "running", "reason": "", "faults": []}
        return await self.ask(name)


@pytest.fixture(scope="module", autouse=True)
def _zygotes():
    yield
    close_zygotes()


@pytest_asyncio.fixture
async def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    site = Site(tmp_path)
    site.index = tmp_path / "index"
    for version in "12":
        wheel(site.index, "gauge", version)
    await site.start()
    cache = Cache(tmp_path / "server", EnvironmentSettings(package_index=str(site.index)))
    site.service.controller.bundling = BundleManager(site.store, cache)
    await site.add_worker("one")
    yield site
    await site.stop()
    for name in list(site.workers):
        await site.end_worker(name)


async def test_each_flow_and_revision_has_its_own_packages_modules_and_files(site):
    code = f"{WITH_HELPER[:-1]} + open('unit.txt').read()}}"

    async def put(name, version, text):
        files = {"helper.py": "from inner import NAME", "inner.py": f"NAME = {text!r}"}
        entries = flow(code, f"gauge=={version}", files=["*.txt"])
        await site.put(name, entries, files | {"unit.txt": text.upper()})

    await put("a", 1, "a")
    await put("b", 2, "b")
    assert [await site.result("a"), await site.result("b")] == ["1aA", "2bB"]
    await put("a", 2, "c")
    assert await site.result("a") == "2cC"
    for folder in ("index", "server", "flows"):
        shutil.rmtree(site.folder / folder)
    await site.service.rollback("a", 1)
    assert await site.result("a") == "1aA"


async def test_a_later_device_gets_the_locked_version_unless_it_disallows_it(site):
    for _ in range(2):
        await site.put("a", flow(WITH_HELPER, "gauge"), {"helper.py": "NAME = 'a'"}, each=True)
        await site.settled("a")
        wheel(site.index, "gauge", "3")
    shutil.rmtree(site.folder / "server")  # as after a restore
    await site.add_worker("two", package_index=str(site.folder / "no-such-index"))
    await site.add_worker("strict", package_allow="none")
    await until(lambda: site.service.describe("a")["devices"]["running"] == 2)
    assert await site.ask("a", "two") == "2a"
    await until(lambda: "not allow the Python packages gauge==2" in site.condition("a")["reason"])


async def test_the_old_revision_runs_during_a_build_and_after_a_failed_one(site, monkeypatch):
    await site.put("a", flow(VERSION, "gauge==1"))
    assert await site.result("a") == "1"
    gate, build = asyncio.Event(), Prepared.build

    async def slowly(self, **options):
        await gate.wait()
        await build(self, **options)

    monkeypatch.setattr(Prepared, "build", slowly)
    await site.put("a", flow(VERSION, "gauge==2"))
    reason = "revision 2 is building its Python environment on one: installing"
    await until(lambda: site.condition("a")["reason"] == reason)
    assert (site.condition("a")["state"], await site.ask("a")) == ("starting", "1")
    gate.set()
    assert await site.result("a") == "2"

    wheel(site.index, "gauge", "3", tag="py3-none-linux_armv6l")
    await site.put("a", flow(VERSION, "gauge==3"))
    reason = (await site.settled("a"))["reason"]
    assert "revision 2 keeps running" in reason
    assert "gauge==3 has no wheel" in reason
    assert await site.ask("a") == "2"


@pytest.mark.long
async def test_a_canary_has_other_versions_than_the_stable_revision(site):
    await site.put("a", flow(WITH_HELPER, "gauge==1"), {"helper.py": "NAME = 'old'"})
    await site.settled("a")
    files, plan = {"helper.py": "NAME = 'new'"}, RolloutPlan(strategy="canary", duration_s=600)
    await site.put("a", flow(WITH_HELPER, "gauge==2"), files, rollout=plan)
    await site.settled("a")
    while (value := await site.ask("a", node="in")) != "2new":
        assert value == "1old"
    while (value := await site.ask("a", node="in")) != "1old":
        assert value == "2new"


async def test_a_declared_package_hides_the_workers_also_in_a_sandbox(site):
    wheel(site.index, "pydantic", "0.1")
    entries = flow(WITH_HELPER.replace("gauge", "pydantic"), "pydantic")
    for name, sandbox in (("a", False), ("b", True)):
        await site.put(name, entries, {"helper.py": "NAME = '!'"}, sandbox=sandbox)
        assert await site.result(name) == "0.1!"


async def test_code_that_cannot_get_a_declared_package_is_refused(site):
    graph = {"id": "graph", "type": "langgraph", "z": "tab", "code": "import gauge", "wires": []}
    await site.put("a", [*flow(VERSION, "gauge"), graph])
    assert "Its code imports gauge, but only" in (await site.settled("a"))["reason"]


async def test_a_deploy_is_refused_with_the_reason(site):
    for entries, options, reason in (
        (flow(VERSION, "gauge"), {"placement": Placement()}, "Deploy with --bring-packages"),
        (flow(VERSION, "gauge"), {"is_guest": True}, "Ask the owner"),
        (flow(VERSION, "gauge>5"), {}, "cannot be locked: .*gauge>5"),
        (flow(VERSION, "Gauge[Fast_IO]"), {}, 'gauge==2 has no extra named "fast-io"'),
        (flow(VERSION, files=["gone.csv"]), {}, "lists gone.csv"),
        (flow(VERSION, files=["vgd.toml"]), {"sandbox": True}, "vgd.toml cannot be included"),
    ):
        with pytest.raises(PackageError, match=reason):
            await site.put("a", entries, {"vgd.toml": ""}, **options)
    assert site.service.all() == []


async def test_an_undeclared_package_degrades_a_deployment_unless_it_is_optional(site):
    for name, code in (("body", VERSION), ("handler", "def handle(msg):\n    import gauge")):
        await site.put(name, flow(code))
        condition = await site.settled(name)
        assert condition["state"] == "degraded"
        assert "No module named 'gauge'. Declare its package" in condition["reason"]
    code = "try:\n    import gauge\nexcept ImportError:\n    pass\n"
    await site.put(
        "a", flow(f"{code}if 'must' not in msg:\n    return {{'payload': 1}}\n{VERSION}")
    )
    assert await site.result("a") == 1
    await site.ask("a", must=True)
    await until(lambda: site.condition("a")["state"] == "degraded")
    await site.ask("a")
    await until(lambda: site.condition("a")["state"] == "running")


async def test_what_a_module_writes_beside_itself_outlasts_a_revision(site):
    ledger = (
        "import pathlib\nfile = pathlib.Path(__file__).with_name('ledger')\n"
        "def add():\n    with file.open('a') as out: out.write(MARK)\n    return file.read_text()\n"
    )
    entries = flow("import ledger\nreturn {'payload': ledger.add()}", files=["ledger.py"])
    for expected in ("a", "ab"):
        await site.put("a", entries, {"ledger.py": f"{ledger}MARK = {expected[-1]!r}"})
        assert await site.result("a") == expected


async def test_a_folder_added_to_the_path_has_the_modules_of_the_revision(site):
    (site.folder / "flows/a/src").mkdir(parents=True)
    code = (
        "import pathlib, sys\npathlib.Path('src/tool.py').write_text('N = 2')\n"
        "sys.path.insert(0, 'src')\nimport tool\nreturn {'payload': tool.N}"
    )
    await site.put("a", flow(code, files=["src"]), {"src/tool.py": "N = 1"})
    assert await site.result("a") == 1


async def test_a_worker_without_uv_installs_packages_and_their_programs(site, monkeypatch):
    monkeypatch.setattr("vgd_kernel.features.environments.prepared.has_uv", lambda: False)
    monkeypatch.delattr("vgd_kernel.features.environments.prepared.install")
    files = {
        "gauge-3.data/purelib/gauge.py": "def main(): print(3, end='')",
        "gauge-3.dist-info/entry_points.txt": "[console_scripts]\ngauge = gauge:main",
    }
    wheel(site.index, "gauge", "3", files)
    code = "import gauge, subprocess\nreturn {'payload': subprocess.getoutput('gauge')}"
    await site.put("a", flow(code, "gauge==3"))
    assert await site.result("a") == "3"


async def test_printed_text_and_exit_handlers_are_not_lost(site, capsys):
    wheel(site.index, "meter", "1", requires=["gauge[not-the-flows-mistake]"])
    code = "import atexit\natexit.register(print, 'three')\nprint('one')\nprint('two', end='')\n"
    await site.put("a", flow(code + VERSION, "meter"))
    assert await site.result("a") == "2"
    await site.end_worker("one")
    assert capsys.readouterr().out == "one\ntwo\nthree\n"


async def test_errors_name_an_undeclared_package_and_the_state(site):
    (installed := site.folder / "site-packages").mkdir()
    (installed / "plots.py").write_text("from gauge import newer")
    code = (
        "import sys, threading\nif 'lock' in msg:\n    state['lock'] = threading.Lock()\n"
        f"else:\n    sys.path.append({str(installed)!r})\n    import plots"
    )
    await site.put("a", flow(code, "gauge"))
    await site.settled("a")
    assert "plots comes from the machine" in (await site.ask("a"))["text"]
    text = (await site.ask("a", lock=True))["text"]
    assert ("state cannot be passed" in text, "msg.state" in text) == (True, False)
