"""``server_ext/deploy/build.sh`` in its cheapest real form.

That is the worker alone, for this architecture, on the stand-in base and without bytecode. The
other targets, the other architecture and the size with bytecode are left to GitHub's workflow.
"""

from __future__ import annotations

import json
import os
import re
import runpy
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from environments import ROOT, call

from vgd_kernel.toolkit.python.libraries import install_command

DEPLOY = ROOT / "server_ext/deploy"
STORAGE = """\
[storage]
driver = "{driver}"
graphroot = "{folder}/store"
runroot = "{folder}/run"
[storage.options.overlay]
skip_mount_home = "true"
"""

pytestmark = [pytest.mark.install, pytest.mark.timeout(1500)]


def lacking() -> str:
    """Return why no image can be built here, empty when one can."""
    if not shutil.which("buildah"):
        return "buildah is not installed"
    if os.geteuid() != 0 or "ID=debian" not in Path("/etc/os-release").read_text("utf-8").split():
        return "the stand-in base needs root on Debian"
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        return "buildah needs a mount namespace"
    return ""


@pytest.mark.long
def test_the_worker_image_builds_runs_a_flow_and_lists_what_it_holds(request, tmp_path) -> None:
    if reason := lacking():
        pytest.skip(reason)
    file_system = call("stat", "--file-system", "--format=%T", tmp_path, cwd=tmp_path).strip()
    driver = "overlay" if file_system in ("ext2/ext3", "xfs") else "vfs"  # that copies, anywhere
    storage = tmp_path / "storage.conf"
    storage.write_text(STORAGE.format(driver=driver, folder=tmp_path))
    request.addfinalizer(lambda: shutil.rmtree(tmp_path / "store", ignore_errors=True))

    def run(*command: str | Path) -> str:
        programs = Path(sys.executable).parent
        return call(*command, cwd=tmp_path, programs=programs, CONTAINERS_STORAGE_CONF=str(storage))

    arch = run("dpkg", "--print-architecture").strip()
    printed = run(
        DEPLOY / "build.sh", "worker", "--arch", arch, "--base", "stand-in", "--out", tmp_path,
        "--wheel", request.getfixturevalue("wheel"), "--build-arg", "BYTECODE=no",
    )  # fmt: skip

    image = printed.split()[0]
    config = json.loads(run("buildah", "inspect", "--type", "image", image))["Docker"]["config"]
    assert config["User"] == "1000:1000"
    assert config["Healthcheck"]["Test"] == ["CMD", "vgd-health", "9464"]
    assert "VGD_METRICS_PORT=9464" in config["Env"]
    bill = json.loads((tmp_path / f"worker-{arch}.cdx.json").read_text("utf-8"))
    packages = {each["purl"].partition("@")[0] for each in bill["components"]}
    assert packages >= {"pkg:deb/debian/python3.14", "pkg:deb/debian/libssl3t64"}
    assert packages >= {"pkg:pypi/distributed", "pkg:npm/js-yaml"}
    assert not packages & {"pkg:deb/debian/apt", "pkg:pypi/pandas", "pkg:pypi/pip"}

    container = run("buildah", "from", "--pull-never", image).strip()
    python = ("buildah", "run", "--isolation=chroot", container, "--", "python")
    assert run(*python, "--version").startswith("Python 3.14.")
    certificates = "import ssl; print(len(ssl.create_default_context().get_ca_certs()))"
    assert int(run(*python, "-c", certificates)) > 100


def test_the_dockerfile_is_clean_and_its_images_run_unprivileged_with_a_health_check() -> None:
    call(Path(sys.executable).with_name("hadolint"), DEPLOY / "Dockerfile", cwd=ROOT)
    text = (DEPLOY / "Dockerfile").read_text("utf-8")
    stages = dict(re.findall(r"^FROM [^\n]* AS (\S+)\n(.*?)(?=^FROM|\Z)", text, re.M | re.S))
    for target in ("worker", "edge", "server", "lab"):
        assert re.search(r"^USER 1000:", stages[target], re.M), target
    for target in ("worker", "edge"):
        assert 'CMD ["vgd-health", "9464"]' in stages[target]
        assert "VGD_METRICS_PORT=9464" in stages[target]


def test_the_bill_of_materials_has_every_library_that_is_bundled_for_the_sandbox() -> None:
    sources = [p for p in (ROOT / "labextension/libraries").glob("*.mjs") if p.stem != "build"]
    code = "".join(path.read_text("utf-8") for path in sources)
    imported = set(re.findall(r"(?:from |import |require\()'([a-z][\w-]*)[/']", code))
    listed = runpy.run_path(str(DEPLOY / "image/sbom.py"))["npm_packages"]
    assert imported
    assert imported <= {each["name"] for each in listed(ROOT / "package-lock.json")}


@pytest.mark.parametrize(
    ("answer", "code"), [(b"HTTP/1.1 403 No", 0), (b"HTTP/1.1 503", 1), (b"", 1)]
)
def test_the_health_check_takes_any_answer_but_an_error_of_the_server(answer, code) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        command = [sys.executable, "-IS", DEPLOY / "image/vgd-health", str(server.getsockname()[1])]
        with subprocess.Popen(command) as check, server.accept()[0] as connection:
            connection.recv(1024)
            connection.sendall(answer)
    assert check.returncode == code


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["all"], "expected lab, server, worker, edge"),
        (["--arch", "riscv"], "expected amd64 or arm64"),
        (["--base"], "without a value"),
        (["--wheel", "none.whl"], "expected one wheel"),
    ],
)
def test_wrong_arguments_are_refused(arguments, message, tmp_path: Path) -> None:
    assert message in call(DEPLOY / "build.sh", *arguments, cwd=tmp_path, check=False)


def test_in_an_image_the_advice_names_the_build_argument(tmp_path, monkeypatch) -> None:
    assert install_command("ai") == 'pip install "visualgriddev[ai]"'
    (tmp_path / "_vgd_image.py").write_text('ARGUMENT = "EDGE_EXTRAS"\nEXTRAS = "mesh"\n')
    monkeypatch.syspath_prepend(tmp_path)
    try:
        assert "--build-arg EDGE_EXTRAS=mesh,ai " in install_command("ai")
    finally:
        sys.modules.pop("_vgd_image", None)
