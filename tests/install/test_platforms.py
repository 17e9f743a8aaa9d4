"""`main_job.py` on other systems and with older libraries."""

import os
import platform
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from environments import UV, call
from ports import free_port

HERE = Path(__file__).parent

pytestmark = [pytest.mark.install, pytest.mark.timeout(1500)]


def run_main_job(python, folder, *arguments, **variables):
    (work := folder / "my flows").mkdir()
    variables |= {"MAIN_JOB_PORT": str(free_port()), "VGD_STATE_DIR": str(folder / "state")}
    done = subprocess.run(
        [*python, HERE / "main_job.py", *arguments],
        cwd=work, env=os.environ | variables, input="", capture_output=True, errors="replace",
    )  # fmt: skip
    passed = re.findall(r"^passed: (\w+)", done.stdout, re.M)
    with_kernels = ["canvas", "notebook"] if "--kernels" in arguments else []
    assert passed == ["run", "deploy", "schedule", "serve", *with_kernels], (
        done.stdout + done.stderr
    )
    assert done.returncode == 0, done.stderr


@pytest.mark.long
def test_the_main_job_runs_under_the_restrictions_of_windows(tmp_path):
    run_main_job([sys.executable], tmp_path, "--kernels", PYTHONPATH=str(HERE / "as_on_windows"))


def test_what_windows_cannot_do_is_refused_in_one_sentence(tmp_path):
    shim = str(HERE / "as_on_windows")
    call(sys.executable, HERE / "windows_refusals.py", cwd=tmp_path, PYTHONPATH=shim)


@pytest.mark.long("install/test_packaging.py")
@pytest.mark.skipif(
    not (shutil.which("wine") and platform.machine() == "x86_64"), reason="needs Wine on x86-64"
)
def test_the_main_job_runs_on_the_python_of_windows(wheel, constraints, tmp_path):
    home, version = tmp_path / "python", "3.14"
    call(
        "micromamba", "create", "-yq", "-p", home, "--platform", "win-64",
        "--override-channels", "-c", "conda-forge", f"python={version}", cwd=tmp_path,
    )  # fmt: skip
    call(
        UV, "pip", "install", "--python-platform", "windows", "--python-version", version,
        "--target", home / "Lib/site-packages", "-c", constraints, wheel, "pytest", cwd=tmp_path,
    )  # fmt: skip
    shutil.rmtree(home / "lib", ignore_errors=True)  # Wine could take it for Lib
    # Wine 8 lacks this library, from which extensions in Rust take random numbers.
    (home / "random.def").write_text("EXPORTS\nProcessPrng = advapi32.SystemFunction036\n")
    call("ld", "-mi386pep", "--dll", "-e0", "-o", "bcryptprimitives.dll", "random.def", cwd=home)
    # Nor does it have PssCaptureSnapshot, with which Python finds its parent, CopyFile2 or WMI.
    patch = "import os; os.getppid = lambda: __import__('psutil').Process().ppid()\n"
    patch += "import _winapi; del _winapi.CopyFile2\n"
    (home / "DLLs/_wmi.pyd").unlink()
    (home / "Lib/site-packages/sitecustomize.py").write_text(patch)
    wine = {
        "WINEPREFIX": str(tmp_path / "wine"),
        "WINEDEBUG": "-all",
        "LC_ALL": "C.UTF-8",  # for file names; Python still gets cp1252
        "WINEPATH": f"Z:{home}/Library/bin",
        "WINEDLLOVERRIDES": "mscoree,mshtml,winedbg.exe=;ucrtbase=n,b",
    }

    def run(*command):
        done = subprocess.run(
            ["wine", *command],
            cwd=tmp_path, env=os.environ | wine, input="", capture_output=True, errors="replace",
        )  # fmt: skip
        assert done.returncode == 0, done.stdout + done.stderr

    try:
        run("winecfg", "-v", "win10")
        run(home / "python.exe", "-m", "venv", "--system-site-packages", "--without-pip", "venv")
        python = tmp_path / "venv/Scripts/python.exe"
        # Unlike pip, uv compiles nothing, and under Wine that can outlast a server's start limit.
        run(python, "-c", "import distributed, vgd_server.headless_app, vgd_kernel.app")
        run(python, "-m", "pytest", Path(shutil.copy(HERE / "test_any_system.py", tmp_path)).name)
        run(python, HERE / "windows_refusals.py")
        run_main_job(["wine", python], tmp_path, "--kernels", "--no-javascript", **wine)
    finally:
        call("wineserver", "-k", cwd=home, check=False, **wine)
