"""The whole guide on one JupyterLab, with Binder's packages, start script and memory limit."""

import asyncio
import re
import shutil
import sys
from contextlib import ExitStack, asynccontextmanager, suppress
from importlib.metadata import distribution

import httpx
import nbformat
import psutil
import pytest
from environments import ROOT, call, shell_variables
from jupyter_client import AsyncKernelClient
from ports import KERNEL_PORTS, free_port
from servers import TOKEN, Jupyter

NOTEBOOKS = sorted(
    f"{file.parent.name}/{file.name}" for file in ROOT.glob("notebooks/[0-9]*/[0-9]*.ipynb")
)
MEMORY_LIMIT_MB = 2000
CELL_TIMEOUT_S = 300
PREINSTALLED = (
    "ipykernel", "ipywidgets", "jupyter-resource-usage", "jupyter_client", "jupyter_server",
    "jupyterhub-singleuser", "jupyterlab", "nodejs", "notebook", "pip", "python",
)  # fmt: skip
"""These get the versions of repo2docker's lock, or earlier ones if a conda-forge mirror lags."""

pytestmark = [
    pytest.mark.install,
    pytest.mark.long("integration/test_notebooks.py"),
    pytest.mark.timeout(1500),
    pytest.mark.skipif(not shutil.which("micromamba"), reason="micromamba is not installed"),
]


@pytest.fixture(scope="module")
def image(checkout, tmp_path_factory):
    """Return the programs of repo2docker's own environment, updated by the recipe.

    These are the steps of its conda build pack. As on Binder, our lock does not apply.
    """
    folder = tmp_path_factory.mktemp("binder") / "env"
    (python,) = re.findall(r"python=(\S+)", (ROOT / "binder/environment.yml").read_text("utf-8"))
    name = f"repo2docker/buildpacks/conda/environment.py-{python}-linux-64.lock"
    lock = distribution("jupyter-repo2docker").locate_file(name)
    versions = dict(re.findall(r"/([\w-]+)-([^-/]+)-[^-/]+#", lock.read_text("utf-8")))
    pins = [f"{name}<={versions[name]}" for name in PREINSTALLED]
    channel = ("--override-channels", "-c", "conda-forge")
    call("micromamba", "create", "-yq", "-p", folder, *channel, *pins, cwd=checkout)
    (folder / "conda-meta/history").write_text("\n", "utf-8")
    recipe = ("-f", "binder/environment.yml")
    call("micromamba", "env", "update", "-yq", "-p", folder, *recipe, cwd=checkout)
    workspaces = {"JUPYTERLAB_WORKSPACES_DIR": str(folder.with_name("workspaces"))}
    call(checkout / "binder/postBuild", cwd=checkout, programs=folder / "bin", **workspaces)
    call(folder / "bin/pip", "check", cwd=folder)
    for program in ("jupyterhub-singleuser", "jupyter-notebook"):  # a BinderHub may start either
        call(folder / "bin" / program, "--version", cwd=folder)
    return folder / "bin"


class Binder:
    """JupyterLab, started by ``binder/start`` with the default settings."""

    def __init__(self, programs, folder):
        self.root, self._runtime = folder / "home", folder / "runtime"
        self._url, self._http_port = f"http://127.0.0.1:{free_port()}", free_port()
        shutil.copytree(ROOT / "notebooks", self.root / "notebooks")
        (folder / "jupyter_server_config.py").write_text(KERNEL_PORTS, "utf-8")
        variables = shell_variables(
            programs, JUPYTER_CONFIG_DIR=str(folder), JUPYTER_RUNTIME_DIR=str(self._runtime),
            JUPYTER_DATA_DIR=str(folder / "data"), IPYTHONDIR=str(folder / "ipython"),
            VGD_STATE_DIR=str(folder / "state"), VGD_HTTP_PORT=str(self._http_port),
            PATH=f"{programs}:{link_base_programs(folder / 'base')}",
        )  # fmt: skip
        self.log = folder / "jupyterlab.log"
        self.server = Jupyter(
            (str(ROOT / "binder/start"), "jupyter", "lab"), url=self._url, token=TOKEN,
            root=self.root, environment=variables, log=self.log,
        )  # fmt: skip

    def memory_mb(self):
        """Return the proportional set size of the server and all its descendants."""
        server, total = psutil.Process(self.server.process.pid), 0
        for process in (server, *server.children(recursive=True)):
            with suppress(psutil.NoSuchProcess):
                total += process.memory_full_info().pss
        return total // 1_000_000

    @asynccontextmanager
    async def kernel(self, path, name):
        url, login = f"{self._url}/api/sessions", {"token": TOKEN}
        request = {"path": path, "name": path.split("/")[-1], "kernel": {"name": name}}
        session = httpx.post(url, params=login, json=request | {"type": "notebook"}).json()
        with ExitStack() as stack:
            stack.callback(httpx.delete, f"{url}/{session['id']}", params=login)
            client = AsyncKernelClient()
            client.load_connection_file(f"{self._runtime}/kernel-{session['kernel']['id']}.json")
            client.start_channels(hb=False)
            stack.callback(client.stop_channels)
            await client.wait_for_ready(CELL_TIMEOUT_S)
            yield client

    async def run(self, name):
        """Run all cells and print their output."""
        notebook = nbformat.read(self.root / "notebooks" / name, 4)
        async with self.kernel(f"notebooks/{name}", notebook.metadata.kernelspec.name) as client:
            for code in (cell.source for cell in notebook.cells if cell.cell_type == "code"):
                code = code.replace("port = 1880", f"port = {self._http_port}")
                code = re.sub("port = (1890|5020)", lambda _: f"port = {free_port()}", code)
                reply = await client.execute_interactive(
                    code, allow_stdin=False, timeout=CELL_TIMEOUT_S
                )
                assert reply["content"]["status"] == "ok", code


def link_base_programs(folder):
    """Return a PATH entry without the browsers and servers that only the tests install."""
    folder.mkdir()
    for name in ("bash", "cat", "env", "git", "ls", "sh", "uname"):
        (folder / name).symlink_to(shutil.which(name))
    return folder


@pytest.fixture(scope="module")
def binder(image, tmp_path_factory):
    yield (started := Binder(image, tmp_path_factory.mktemp("session")))
    started.server.end()


@pytest.mark.parametrize("name", NOTEBOOKS)
@pytest.mark.asyncio
async def test_a_notebook_runs_within_the_memory_of_binder(binder, name):
    peak_mb, run = 0, asyncio.create_task(binder.run(name))
    while not run.done():
        peak_mb = max(peak_mb, binder.memory_mb())
        await asyncio.wait([run], timeout=0.25)
    sys.stdout.write(f"\nPeak memory of {name}: {peak_mb} MB\n")
    run.result()
    assert "exited with code 1" not in binder.log.read_text("utf-8")
    assert peak_mb < MEMORY_LIMIT_MB
