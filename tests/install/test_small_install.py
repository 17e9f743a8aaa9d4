"""The small install as a worker and as ``vgd serve``."""

import ast
import json
import os
import re
import shutil
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import httpx
import msgpack._cmsgpack
import pytest
from device_flows import TAB, node
from dialing import served_at
from environments import ROOT, UV, call, install, make_environment
from own_wheels import as_version, own_wheel
from patience import server_variables
from ports import free_port
from processes import VGD, Processes
from servers import TOKEN, always_up
from waiting import wait_until
from wheels import wheel as tiny_wheel

from vgd_kernel.services.client import Client
from vgd_kernel.small_install.command import _CHECK
from vgd_kernel.small_install.trimming import (
    remove_tests_and_sources,
    strip_libraries,
    zip_packages,
)
from vgd_kernel.small_install.wheel import small_requirements, write_small_wheel

pytestmark = [pytest.mark.install, pytest.mark.timeout(1500)]

LIMIT_MB = 200
ON_DEVICE = {"labels": {"name": "device"}}
RULE = {"t": "set", "p": "payload", "pt": "msg", "to": "$sum(payload)", "tot": "jsonata"}
WHERE = "import sys\nmsg['payload'] = [msg['payload'], sys.prefix]\nreturn msg"


def webhook(code=WHERE):
    return [
        TAB,
        node("in", "http in", "js", url="/sum", method="post"),
        node("js", "function", "jsonata", func="msg.payload = eval('msg.payload.map(n => n * 2)');"
             "return msg;"),
        node("jsonata", "change", "python", rules=[RULE]),
        node("python", "python", "out", code=code),
        node("out", "http response", wires=[]),
    ]  # fmt: skip


def post(url):
    def answer():
        return httpx.post(url, json=[1, 20]).raise_for_status().json()

    with served_at(url):
        return wait_until(answer, "the webhook", despite=httpx.HTTPError)


def small_install(source, folder, **options):
    """Run the command with a Python that has no packages, and with no program on the PATH."""
    command = (sys.executable, "-S", source / "vgd_kernel/small_install", folder)
    return call(*command, cwd=folder.parent, PATH="", **options)


def size_mb(folder):
    size = int(call("du", "-sk", folder, cwd=folder).split()[0]) * 1024 / 1e6
    sys.stdout.write(f"{folder}: {size:.0f} MB\n")
    return size


@pytest.fixture(scope="module")
def by_command(wheel, constraints, tmp_path_factory):
    folder = tmp_path_factory.mktemp("small") / "my device"
    small_install(wheel, folder, PIP_CONSTRAINT=str(constraints))
    return folder


@pytest.fixture(scope="module")
def by_uv(wheel, constraints, tmp_path_factory):
    """The same steps as the worker image takes them, in a fraction of pip's time."""
    programs = make_environment(folder := tmp_path_factory.mktemp("small"))
    install(programs, "-c", constraints, write_small_wheel(wheel, tmp_path_factory.mktemp("wheel")))
    (site,) = folder.glob("lib/*/site-packages")
    remove_tests_and_sources(site)
    strip_libraries(site)
    return folder


@pytest.fixture(params=["by_uv", pytest.param("by_command", marks=pytest.mark.long)])
def small(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def start(small, tmp_path):
    """Return a function that starts the small install's ``vgd``."""
    (home := tmp_path / "device").mkdir()
    processes = Processes(home)
    variables = server_variables() | {"PATH": small / "bin", "VGD_STATE_DIR": home / "state"}
    shell = ("env", "-u", "PYTHONPATH", "-u", "PYTHONDONTWRITEBYTECODE")
    shell += tuple(f"{name}={value}" for name, value in variables.items())
    yield lambda *command: processes.start(*shell, *command)
    processes.end()
    sys.stdout.writelines(log.read_text() for log in home.glob("*.log"))


@pytest.fixture
def serve(small, start, tmp_path):
    """Return a function that restarts a full server as a version; the small install has joined."""
    (folder := tmp_path / "server").mkdir()
    variables = {
        "VGD_STATE_DIR": str(folder / "state"), "VGD_WORKERS": "1",
        "VGD_JOIN_PORT": str(port := free_port()), "VGD_JOIN_ADDRESS": f"127.0.0.1:{port}",
        "VGD_SCHEDULER_PORT": str(free_port()), "VGD_PACKAGE_INDEX": str(tmp_path / "index"),
    }  # fmt: skip
    variables["VGD_HTTP_PORT"] = shared = str(free_port())  # as with the default on one machine
    tiny_wheel(tmp_path / "index", "meter-driver", "7")
    call(*VGD, "ca", "init", cwd=folder, **variables)
    with ExitStack() as stack:

        def restart(version):
            stack.close()
            path = {"PYTHONPATH": as_version(tmp_path / "servers", version)}
            served = stack.enter_context(always_up(folder, os.environ | variables | path))
            client = stack.enter_context(Client(served.api, TOKEN))
            wait_until(client.workers, "the server's own worker")
            return client

        own = "import vgd_kernel; print(vgd_kernel.__version__)"
        restart.first = restart(call(small / "bin/python", "-c", own, cwd=tmp_path).strip())
        join = call(*VGD, "ca", "token", "device", cwd=folder, **variables)
        start(f"VGD_HTTP_PORT={shared}", *join.split(), "--label", "name=device")
        wait_until(lambda: len(restart.first.workers()) == 2, "the device")
        yield restart


@pytest.fixture
def server(serve):
    """Return the client of a full server with the small install's version."""
    return serve.first


def call_deployment(server, name):
    wait_until(lambda: server.status(name)["state"] == "running", f"{name} to run")
    return post(wait_until(lambda: server.status(name)["urls"])[0]["url"])


@pytest.mark.long("integration/test_dial_out.py")
def test_it_joins_a_server_and_runs_a_deployed_flow(small, server):
    server.deploy("sum", webhook(), ON_DEVICE)
    assert call_deployment(server, "sum") == [42, str(small)]

    code = "import pandas\nreturn [[{'payload': each} for each in (1, 2, pandas.Series([3]), 4)]]"
    sender = node("in", "inject", "python", once=True), node("python", "python", "out", code=code)
    receiver = node("out", "debug", wires=[], vgd={"placement": ON_DEVICE})
    server.deploy("mixed", [TAB, *sender, receiver])
    wait_until(lambda: [it["value"] for it in server.messages("mixed")["messages"]] == [1, 2, 4])
    wait_until(lambda: "cannot read a value" in str(server.status("mixed")["condition"]))
    wait_until(lambda: "visualgriddev[tables]" in str(server.set_aside("mixed")))
    assert "'$python': 'table'" in str(server.set_aside("mixed"))

    server.deploy("table", [TAB, node("n", "dataframe")], ON_DEVICE)
    wait_until(lambda: "device lacks pandas. Install" in server.status("table")["reason"])
    assert size_mb(small) < LIMIT_MB


def test_it_passes_the_installers_check(by_uv, tmp_path):
    assert call(by_uv / "bin/python", "-c", _CHECK, cwd=tmp_path) == ""


def test_it_serves_a_folder_and_names_what_is_missing(small, start, tmp_path):
    (tmp_path / "device/flows.json").write_text(json.dumps([*webhook(), node("n", "dataframe")]))
    start("vgd", "serve", "--port", str(port := free_port()))
    assert post(f"http://127.0.0.1:{port}/sum") == [42, str(small)]
    log = tmp_path / "device/process-0.log"
    wait_until(lambda: 'pip install "visualgriddev[full]"' in log.read_text())
    assert "pip install pandas" in log.read_text()
    assert size_mb(small) < LIMIT_MB
    call(UV, "pip", "check", "--python", small / "bin/python", cwd=tmp_path)


@pytest.mark.long
@pytest.mark.parametrize("small", ["by_command"], indirect=True)
def test_it_gets_a_flows_packages_and_upgrades_and_stays_small(small, server, serve, tmp_path):
    server.deploy("table", [TAB, node("n", "dataframe")])
    wait_until(lambda: server.status("table")["state"] == "running")
    assert server.status("table")["worker"] != "device"

    code = "import meter_driver\nmsg['payload'] = meter_driver.VERSION\nreturn msg"
    packages = {"id": "env", "type": "python environment", "packages": ["meter-driver"]}
    server.deploy("meter", [*webhook(code), packages], ON_DEVICE | {"bring_packages": True})
    assert call_deployment(server, "meter") == 7

    requires = ["meter-driver", "new-widgets>=1", "new-widgets; extra == 'full'"]
    for version in ("9.1", "9.2"):
        server = serve(version)
        wait_until(lambda server=server: server.cluster()["outdated"], "the device")
        server.upgrade_devices(own_wheel(tmp_path, version, None, requires), "device", soak_s=2)
        upgrade = server.wait_for_upgrade()
        assert upgrade["state"] == "completed", upgrade
        assert call_deployment(server, "meter") == 7
        (folder,) = tmp_path.rglob(f"versions/{upgrade['id']}")
        added = {path.stem for path in folder.rglob("*.dist-info")}
        assert added == {f"visualgriddev-{version}", "meter_driver-7"}
        assert size_mb(folder) < 50
    call(small / "bin/vgd", "--help", cwd=tmp_path)
    call(small / "bin/pip", "check", cwd=tmp_path)
    zone = "import zoneinfo; print(zoneinfo.ZoneInfo('Etc/GMT-9').utcoffset(None))"
    assert call(small / "bin/python", "-c", zone, cwd=tmp_path, PYTHONTZPATH="") == "9:00:00\n"
    (package,) = small.glob("lib/*/site-packages/vgd_kernel")
    # Bytecode grows with use, except for modules that need Jupyter or pandas, which are not here.
    unusable = "/(routes|web_service|tables/(formats|inspection|pandas_helpers|plan|watching))/"
    call(small / "bin/python", "-m", "compileall", "-q", "-x", unusable, package, cwd=tmp_path)
    assert size_mb(small) < LIMIT_MB


@pytest.mark.long
def test_from_a_clone_it_grows_by_an_extra_and_to_the_full_install(
    checkout, wheel, constraints, tmp_path
):
    def run(program, *arguments):
        return call(folder / "bin" / program, *arguments, cwd=tmp_path)

    def add(extra):
        run("pip", "install", "-c", constraints, f"visualgriddev[{extra}]")
        run("pip", "check")
        return set(run("pip", "list").split())

    folder = tmp_path / "small"
    for source in (checkout, wheel):  # the second time, over the first
        small_install(source, folder, PIP_CONSTRAINT=str(constraints))
        run("pip", "check")
        assert size_mb(folder) < LIMIT_MB
    large = {"pandas", "plotly", "jupyterlab", "uv"}
    assert add("notify") & {"apprise", *large} == {"apprise"}
    assert add("tables") & large == {"pandas", "plotly"}
    assert add("full") >= large
    assert re.search("@visualgriddev/labextension.*OK", run("jupyter", "labextension", "list"))
    assert run("python", Path(__file__).with_name("main_job.py")).count("passed: ") >= 4


def test_a_folder_with_other_files_is_refused(wheel, tmp_path):
    (tmp_path / "notes.txt").touch()
    assert "Choose a new folder" in small_install(wheel, tmp_path, check=False)
    assert "Cannot install" in small_install(wheel, tmp_path / "notes.txt", check=False)
    assert [file.name for file in tmp_path.iterdir()] == ["notes.txt"]


def test_an_old_python_is_told_which_version_is_required(tmp_path):
    for name in ("__init__", "small_install/__init__", "small_install/__main__"):
        # With -m, these run before the check.
        ast.parse((ROOT / f"vgd_kernel/{name}.py").read_text("utf-8"), feature_version=(3, 9))
    code = "import runpy, sys; sys.version_info = (3, 13); "
    code += "runpy.run_module('vgd_kernel.small_install', run_name='__main__')"
    printed = call(sys.executable, "-c", code, cwd=tmp_path, check=False)
    assert printed.startswith("VisualGridDev requires Python 3.14 or newer.")


def test_an_omitted_dependency_keeps_its_range_and_marker_in_each_extra():
    rest = ["a-b; extra == 'full'", 'a.b; extra == "x"', "a", "a; extra == 'x'"]
    assert small_requirements(["A_b>=2; os_name == 'nt' or os_name == 'x'", *rest]) == [
        "A_b>=2; (os_name == 'nt' or os_name == 'x') and extra == 'full'",
        "A_b>=2; (os_name == 'nt' or os_name == 'x') and extra == 'x'",
        *rest,
    ]


def test_an_archived_package_loads_from_bytecode_and_yields_to_a_later_version(tmp_path):
    def write(version):
        (tmp_path / "click").mkdir()
        (tmp_path / "click/__init__.py").write_text(f"def version(): return {version}\n")

    def load():
        code = "import site; site.addsitedir('.'); import click, inspect; "
        code += "print(click.__file__[-4:], inspect.getsource(click.version), end='')"
        return call(sys.executable, "-S", "-c", code, cwd=tmp_path, TZ="Asia/Tokyo")

    write(1)
    zip_packages(tmp_path)
    assert load() == ".pyc def version(): return 1\n"
    write(2)
    assert load() == "_.py def version(): return 2\n"
    zip_packages(tmp_path)
    assert load() == ".pyc def version(): return 2\n"


def test_stripping_keeps_a_library_loadable_and_leaves_other_files_alone(tmp_path):
    content = Path(shutil.copy(msgpack._cmsgpack.__file__, tmp_path / "cached")).read_bytes()
    (library := tmp_path / "library.so").hardlink_to(tmp_path / "cached")
    others = {"cached": content, "data.so": content + b"data", "cut.so": content[:99], "0.so": b""}
    for name, data in others.items():
        (tmp_path / name).write_bytes(data)
    for _ in range(2):
        strip_libraries(tmp_path)
    assert library.stat().st_size < len(content)
    assert [name for name, data in others.items() if (tmp_path / name).read_bytes() != data] == []
    code = f"import ctypes; ctypes.CDLL({str(library)!r}).PyInit__cmsgpack"
    subprocess.run([sys.executable, "-c", code], check=True)
