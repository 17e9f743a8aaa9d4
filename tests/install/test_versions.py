"""The package beside older and the newest libraries, and its wheels on other systems.

Each old environment runs a selection of the project's own tests.
"""

import sys
import tomllib
from functools import cache

import pytest
from environments import ROOT, UV, call, install, make_environment
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from packaging.version import Version
from ports import free_port

pytestmark = [
    pytest.mark.install,
    pytest.mark.timeout(1500),
    pytest.mark.long("install/test_packaging.py"),
]

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
EXTRAS = sorted(PROJECT["optional-dependencies"].keys() - {"dev", "docs", "transformers"})
"""test_transformers.py tests the lower bounds of its extra."""

TEST_TOOLS = (
    "aiosmtpd", "httpx2", "hypothesis", "openapi-spec-validator", "playwright", "psycopg2-binary",
    "pypdf", "pytest", "pytest-asyncio", "pytest-jupyter", "pytest-timeout", "python-docx",
)  # fmt: skip

KERNEL_TESTS = """
    notebook/test_widget.py notebook/test_ydoc.py notebook/test_ysync.py
    integration/test_running.py::test_a_notebook_leaves_results_files_log_and_record_in_its_folder
    integration/test_running.py::test_cancelling_ends_the_kernel_and_what_it_started
"""

BROWSER_JOB = "--tier=long e2e/test_other_extensions.py"

ETCD_TEST = """
    --tier=long
    features/servers/test_member.py::test_a_server_that_still_believes_it_leads_is_fenced
"""

DASK_TESTS = "services/security/test_dask_roles.py integration/test_preload.py"
"""These must pass with a new release of Dask before its upper bound is raised."""

S3_TESTS = "features/tables/files/test_uploads.py"

HUB_SERVICE = "vgd_kernel.features.hub.web_service.__main__"

LOWEST = {
    "": KERNEL_TESTS,
    "ai arrow dashboard mesh nodejs notify ocr serving sql tables telemetry": f"""
        --rotate features/tables features/sql features/serving services/heavy/test_pickling.py
        --ignore={S3_TESTS}
        services/test_message_serialization.py services/network/test_http_protocol.py
        services/test_lossless.py
        features/deployments/test_dashboard.py features/monitoring/test_tracing.py
        features/jobs/nodes/test_sending.py features/deployments/mesh/test_node.py
        nodes/function/test_javascript_modules.py::test_results_are_those_of_nodejs
        features/documents/vectors/test_encoders.py
        features/documents/reading/test_completeness.py features/documents/vectors/test_store.py
    """,
    "agents kubernetes providers": """
        features/ai/nodes/test_providers.py features/ai/nodes/test_agent.py
        features/agents/nodes/test_a2a_send.py features/agents/nodes/test_mcp_tool.py
        integration/test_kubernetes.py
    """,
    "gateway hub s3": f"integration/test_gateway.py {S3_TESTS}",
    "guide": "integration/test_notebooks.py -k modbus",
    "rtc scheduler": """
        features/jobs/routes/test_scheduler_adapter.py
        e2e/test_collaboration.py::test_a_file_that_changes_under_live_co_editing_is_followed
    """,
}
"""Extras and their tests. In one environment, they would raise each other's lower bounds."""

_DATA = "numpy==2.3.3 pandas==3.1.0 plotly==5.24.1 anywidget==0.9.13 jupyterlab==4.2.5"
EXISTING = {
    "older": f"{_DATA} ipython==7.34.0 ipywidgets==7.7.1 jupyter-server==2.14.0 traitlets==5.7.1",
    "newer": f"{_DATA} ipython==8.27.0 ipywidgets==8.1.2 jupyter-server==2.14.1",
}
OLDER_STACK = f"{_DATA} scipy==1.16.1 pyarrow==22.0.0 dask[dataframe]==2024.8.0"


def requirements(extras):
    """Yield the direct requirements of the package with some extras."""
    groups = (PROJECT["dependencies"], *(PROJECT["optional-dependencies"][name] for name in extras))
    for each in (Requirement(line) for group in groups for line in group):
        yield from requirements(each.extras) if each.name == PROJECT["name"] else [each]


def resolve(extras, *options):
    """Return the pins of a resolution that uses only wheels."""
    options += ("--only-binary", ":all:", "--no-header", "--no-annotate", "--no-progress")
    options += tuple(f"--extra={name}" for name in extras)
    lines = call(UV, "pip", "compile", "pyproject.toml", *options, cwd=ROOT).splitlines()
    return [line for line in lines if "==" in line and " " not in line]


@cache
def lowest(extras):
    return resolve(extras.split(), "--resolution", "lowest-direct", "--python", sys.executable)


def frozen(programs):
    printed = call(UV, "pip", "freeze", "--python", programs / "python", cwd=programs)
    return {word for word in printed.split() if "==" in word}


def run_tests(programs, tests):
    install(programs, *frozen(programs), *TEST_TOOLS)
    pytest = (programs / "python", "-P", "-m", "pytest", "-q", "-o", "filterwarnings=ignore")
    call(*pytest, f"--basetemp={programs.parents[1]}/tests", *tests.split(), cwd=ROOT / "tests")


def run_main_job(programs, folder):
    (work := folder / "work").mkdir()
    variables = {"MAIN_JOB_PORT": str(free_port()), "VGD_STATE_DIR": str(folder / "state")}
    job = ROOT / "tests/install/main_job.py"
    assert "passed: serve" in call(programs / "python", job, cwd=work, **variables)


def test_each_lower_bound_is_in_one_of_the_lowest_environments():
    pins = (pin.split("==") for extras in LOWEST for pin in lowest(extras))
    bounds = {
        (canonicalize_name(each.name), Version(bound.version))
        for each in requirements(EXTRAS)
        for bound in each.specifier
        if bound.operator == ">=" and (each.marker is None or each.marker.evaluate())
    }
    assert sorted(bounds - {(name, Version(version)) for name, version in pins}) == []


@pytest.mark.timeout(5400)  # one environment runs all tests of tables and SQL
@pytest.mark.parametrize("extras", LOWEST, ids=lambda extras: extras.split(" ")[0] or "core")
def test_the_lowest_versions_work(extras, wheel, tmp_path):
    programs = make_environment(tmp_path / "lowest")
    install(programs, wheel, *lowest(extras))
    call(programs / "vgd", "doctor", cwd=tmp_path)
    if not extras:
        run_main_job(programs, tmp_path)
    if "gateway" in extras:
        install(programs, *frozen(programs), "dask-gateway-server==2026.3.0")
        # JupyterHub 5 gives a service 10 seconds to start, and uv, unlike pip, compiles nothing.
        call(programs / "python", "-c", f"import {HUB_SERVICE}", cwd=tmp_path)
    run_tests(programs, LOWEST[extras])
    if "mesh" in extras:
        run_tests(programs, ETCD_TEST)


@pytest.mark.parametrize("name", EXISTING)
def test_an_existing_environment_keeps_its_versions_and_works(name, wheel, tmp_path):
    programs = make_environment(tmp_path / name)
    install(programs, *EXISTING[name].split())
    install(programs, wheel)
    assert frozen(programs) >= {*EXISTING[name].split()}
    run_main_job(programs, tmp_path)
    run_tests(programs, KERNEL_TESTS)


def test_the_newest_versions_work_beside_other_extensions(wheel, tmp_path):
    programs = make_environment(tmp_path / "newest")
    extensions = ("jupyter-ai", "jupyter-server-documents", "jupyterlab-git", "jupyterlab-lsp")
    install(programs, f"{wheel}[agents,tables]", *extensions)
    run_main_job(programs, tmp_path)
    run_tests(programs, DASK_TESTS)
    run_tests(programs, BROWSER_JOB)


@pytest.mark.parametrize("installer", ["pip", "uv"])
def test_an_older_stack_keeps_numpy_parquet_and_dask(installer, wheel, tmp_path):
    programs = make_environment(tmp_path / "older")
    install(programs, "pip", *OLDER_STACK.split())
    if installer == "pip":
        call(programs / "pip", "install", "-q", f"{wheel}[guide]", cwd=tmp_path)
    else:
        install(programs, f"{wheel}[guide]")
    assert frozen(programs) >= {"numpy==2.3.3", "pandas==3.1.0", "jupyterlab==4.2.5"}
    own_code = "import dask.dataframe, pandas; pandas.DataFrame({'a': [1]}).to_parquet()"
    call(programs / "python", "-c", own_code, cwd=tmp_path)
    run_main_job(programs, tmp_path)
    # Dask now contains it. The unused old package pins Dask, so the test tools would not resolve.
    call(programs / "pip", "uninstall", "-qy", "dask-expr", cwd=tmp_path)
    run_tests(programs, BROWSER_JOB)


@pytest.mark.parametrize("system", ["aarch64-apple-darwin", "x86_64-apple-darwin", "windows"])
def test_all_extras_resolve_to_wheels(system, monkeypatch):
    monkeypatch.setenv("MACOSX_DEPLOYMENT_TARGET", "14.0")  # FAISS has no wheel for 13
    pins = resolve(EXTRAS, "--python-platform", system, "--python-version", "3.14")
    assert {"faiss-cpu", "mini-racer", "zeroconf"} <= {pin.split("==")[0] for pin in pins}
