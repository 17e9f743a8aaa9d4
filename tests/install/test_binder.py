"""The image that a Binder makes of the project: its recipe, and what comes of it."""

from __future__ import annotations

import re
import subprocess
import sys
from importlib.metadata import metadata, version
from pathlib import Path

import pytest
from environments import ROOT, call, copy_sources, install, make_environment, shell_variables
from lab_driver import (
    CHROMIUM_FLAGS,
    browser_path,
    make_lab,
    open_lab,
    picture,
    run_cell,
    wait_for_kernel,
    write_notebook,
)
from playwright.sync_api import expect, sync_playwright

pytestmark = [pytest.mark.install, pytest.mark.timeout(1500)]


def recipe(folder: Path) -> subprocess.CompletedProcess[str]:
    """What repo2docker makes of a folder; it only reads, and needs no Docker for that."""
    user = ("--user-id", "1000", "--user-name", "jovyan")
    return subprocess.run(
        [sys.executable, "-m", "repo2docker", "--no-build", "--debug", *user, str(folder)],
        capture_output=True, text=True, check=False,
    )  # fmt: skip


def test_repo2docker_understands_the_recipe(checkout: Path) -> None:
    done = recipe(checkout)
    text = done.stdout + done.stderr
    assert done.returncode == 0, text
    assert "RUN ./binder/postBuild" in text
    assert 'ENV R2D_ENTRYPOINT="${REPO_DIR}/binder/start"' in text
    assert "conda environment for python=3.14" in text


def test_the_recipe_installs_extras_that_the_package_has() -> None:
    (extras,) = re.findall(r'pip install "\.\[(.*)\]"', (ROOT / "binder/postBuild").read_text())
    assert set(extras.split(",")) <= set(metadata("visualgriddev").get_all("Provides-Extra"))
    assert call(ROOT / "binder/start", "printenv", "VGD_WORKERS", cwd=ROOT) == "2\n"


@pytest.fixture
def built(constraints: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Programs of a fresh environment in which ``binder/postBuild`` has built clean sources."""
    sources = copy_sources(tmp_path_factory.mktemp("sources"))
    programs = make_environment(tmp_path_factory.mktemp("fresh"))
    install(programs, f"pip=={version('pip')}")
    call(
        sources / "binder/postBuild",
        cwd=sources, programs=programs, PIP_CONSTRAINT=str(constraints),
        JUPYTERLAB_WORKSPACES_DIR=str(tmp_path_factory.mktemp("workspaces")),
    )  # fmt: skip
    return programs


@pytest.mark.long("install/test_packaging.py", "e2e/test_tutorials.py")
def test_the_first_flow_opens_in_what_the_recipe_builds(built: Path, tmp_path: Path) -> None:
    # 1. JupyterLab starts by binder/start, in the fresh environment.
    lab = make_lab(tmp_path, collaborative=False, whole=True)
    variables = shell_variables(built)
    hub = {"JUPYTERHUB_SERVICE_URL": lab.url, "JUPYTERHUB_API_TOKEN": "opens-nothing-here"}
    lab.environment = {**lab.environment, **hub, "PATH": variables["PATH"]}
    lab.launcher = (str(ROOT / "binder/start"), str(built / "jupyter"), "lab")
    expect.set_options(timeout=120_000)  # for what hangs; here Python compiles all that it imports
    lab.start()
    try:
        with sync_playwright() as playwright:
            page = playwright.chromium.launch(
                executable_path=browser_path(), args=CHROMIUM_FLAGS
            ).new_page(viewport={"width": 1400, "height": 950})

            # 2. The first notebook opens; its kernel runs, and the canvas stands in the output.
            open_lab(page, lab, "1_first_flow.ipynb")
            wait_for_kernel(page)
            run_cell(page, 0)
            canvas = page.get_by_test_id("flow-editor").first
            expect(canvas.locator(".react-flow__node")).to_have_count(3)
            picture(page, "binder")

            # 3. The kernel finds the server, though a BinderHub gives it a token of the hub.
            asked = "from vgd_kernel import connect\nprint(connect().answers())"
            path = write_notebook(lab, "ask.ipynb", asked)
            open_lab(page, lab, path)
            wait_for_kernel(page)
            run_cell(page, 0)
            expect(page.locator(".jp-OutputArea-output").first).to_have_text("True")
    finally:
        lab.stop()
