"""A kernel with another Python, VisualGridDev version and packages than its server."""

import sys
from contextlib import contextmanager
from pathlib import Path

import httpx
import nbformat
import pytest
from environments import call, install
from jupyter_client.blocking import BlockingKernelClient
from lab_driver import make_lab

pytestmark = [
    pytest.mark.install,
    pytest.mark.timeout(1500),
    pytest.mark.long("server/test_software.py"),
]

PYTHON = "3.14" if sys.version_info[:2] == (3, 15) else "3.15"

TWICE = '''
from vgd_kernel.model import function_node

@function_node()
def twice(payload: int) -> int:
    """Doubles the payload."""
    return payload * 2
'''


@pytest.fixture(scope="module")
def other(wheel, constraints, tmp_path_factory):
    """The prefix of the kernel's environment, which has the kernelspec ``other``."""
    home = tmp_path_factory.mktemp("other") / "python"
    channel = ("--override-channels", "-c", "conda-forge")
    call("micromamba", "create", "-yq", "-p", home, *channel, f"python={PYTHON}", cwd=home.parent)
    install(home / "bin", "-c", constraints, wheel, "roman==5.2")
    (facts := home / f"lib/python{PYTHON}/site-packages/twice-1.dist-info").mkdir()
    (facts / "METADATA").write_text("Name: twice\nVersion: 1\n")
    (facts / "entry_points.txt").write_text("[vgd.nodes]\ntwice = twice\n")
    facts.with_name("twice.py").write_text(TWICE)
    options = ("--prefix", home / "registered", "--name", "other", "--env", "PYTHONPATH", "")
    call(home / "bin/python", "-m", "ipykernel", "install", *options, cwd=home)
    return home


@contextmanager
def kernel_of(lab, other):
    """Yield a function that runs a cell, and returns its value and everything else it shows."""

    def run(code):
        messages = []
        client.execute_interactive(code, timeout=600, output_hook=messages.append)
        contents = [message["content"] for message in messages]
        values = [
            each["data"].get("text/plain")
            for each in contents
            if "execution_count" in each and "data" in each
        ]
        texts = (each.get("text") or each.get("evalue") or "" for each in contents)
        return "".join(values), "".join(texts)

    lab.environment["JUPYTER_PATH"] = str(other / "registered/share/jupyter")
    lab.start()
    client = BlockingKernelClient()
    try:
        id = httpx.post(
            f"{lab.url}/api/kernels?token={lab.token}", json={"name": "other", "path": ""}
        ).json()["id"]
        client.load_connection_file(f"{lab.environment['JUPYTER_RUNTIME_DIR']}/kernel-{id}.json")
        client.start_channels(hb=False)  # a slow start would count as a death
        client.wait_for_ready(timeout=120)
        assert run(Path(__file__).with_name("other_environment.py").read_text()) == ("", "")
        yield run
    finally:
        client.stop_channels()
        lab.stop()


def test_results_are_the_same_or_the_status_is_not_green(other, tmp_path):
    lab = make_lab(tmp_path, collaborative=False)
    code = "import roman, vgd_kernel as vgd; vgd.result('out', roman.toRoman(7))"
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(code)])
    notebook.metadata.kernelspec = {"name": "other", "display_name": "Other", "language": "python"}
    nbformat.write(notebook, lab.root / "own.ipynb")
    with kernel_of(lab, other) as run:
        assert run("'twice' in str(flow_of('c', square).canvas.widget.palette)")[0] == "True"

        value, text = run("everywhere(flow_of('plain', square))")
        assert value == "(49, 49, 49)", text
        assert f"(here: {PYTHON})" in text

        value, text = run("flow = flow_of('package', numeral); everywhere(flow)")
        assert value == "('VII', 'degraded', 'failed')", text
        assert "no roman (here: 5.2)" in text

        value, text = run("everywhere(flow_of('type', 'twice'))")
        assert value == "(14, 'degraded', 'failed')", text
        assert 'no node type "twice"' in text

        run("flow = flow_of('declared', numeral); flow.python_environment(packages=['roman==5.2'])")
        value, text = run("[way(flow, bring_packages=True) for way in (deployed, scheduled)]")
        assert value == "['VII', 'VII']", text

        value, text = run("vgd.schedule('own.ipynb', None).run(timeout_s=180)['results']")
        assert value == "{'out': 'VII'}", text


def test_without_the_server_extension_flows_run_and_a_deploy_says_what_is_missing(other, tmp_path):
    lab = make_lab(tmp_path, collaborative=False)
    lab.extensions["vgd_server"] = False
    with kernel_of(lab, other) as run:
        assert run("flow = flow_of('plain', numeral); flow.call(7)['payload']")[0] == "'VII'"
        for way in ("deployed", "scheduled"):
            assert "does not have the VisualGridDev server extension" in run(f"{way}(flow)")[1]
