"""The newest Python, and platforms on which some packages have no wheels."""

import pytest
from environments import ROOT, UV, call, install
from test_platforms import run_main_job
from test_versions import PROJECT, run_tests

pytestmark = [
    pytest.mark.install,
    pytest.mark.timeout(1500),
    pytest.mark.long("install/test_packaging.py"),
]

WITH_WHEELS = sorted(PROJECT["optional-dependencies"].keys() - {"jsonata"})

INTROSPECTION_TESTS = """
    toolkit/test_cell_names.py toolkit/test_jsonata_python_values.py notebook/test_dependencies.py
    nodes/function/test_python.py system/test_patches.py
"""


def test_the_main_job_runs_on_python_3_15(wheel, constraints, tmp_path):
    home = tmp_path / "python"
    call(
        "micromamba", "create", "-yq", "-p", home, "--override-channels", "-c", "conda-forge",
        "python=3.15", cwd=tmp_path,
    )  # fmt: skip
    install(home / "bin", "--only-binary", ":all:", "-c", constraints, wheel)
    run_main_job([home / "bin/python"], tmp_path)
    code = "from vgd_kernel.toolkit.js.jsonata import *; print(compile_jsonata('a * 2')({'a': 21}))"
    assert call(home / "bin/python", "-c", code, cwd=tmp_path) == "42\n"
    install(home / "bin", "-c", constraints, "apsw")  # one of the patches is for it
    run_tests(home / "bin", INTROSPECTION_TESTS)


@pytest.mark.parametrize(
    ("platform", "version", "options"),
    [
        ("x86_64-manylinux_2_28", "3.14", [f"--extra={name}" for name in WITH_WHEELS]),
        ("x86_64-manylinux_2_28", "3.15", ["--extra", "guide"]),
        ("aarch64-manylinux_2_28", "3.14", []),
        ("x86_64-unknown-linux-musl", "3.14", []),
        ("aarch64-unknown-linux-musl", "3.14", []),
        ("aarch64-pc-windows-msvc", "3.14", ["--excludes", "canvas.txt"]),
        ("x86_64-pc-windows-msvc", "3.14", []),
        ("x86_64-pc-windows-msvc", "3.15", []),
        ("aarch64-apple-darwin", "3.14", []),
        ("aarch64-apple-darwin", "3.15", []),
        ("x86_64-apple-darwin", "3.14", []),
    ],
)
def test_no_compiler_is_needed(platform, version, options, tmp_path):
    (tmp_path / "canvas.txt").write_text("pycrdt\n")
    pins = call(
        UV, "pip", "compile", ROOT / "pyproject.toml", "--no-python-downloads", *options,
        "--python-platform", platform, "--python-version", version, "--only-binary", ":all:",
        cwd=tmp_path,
    )  # fmt: skip
    assert "mini-racer==" in pins
