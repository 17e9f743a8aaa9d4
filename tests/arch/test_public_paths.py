"""The module paths that users are told to type exist, also where no example runs them."""

import re
import subprocess
import sys
from pathlib import Path
from pkgutil import resolve_name

import pytest

ROOT = Path(__file__).parents[2]
FOR_USERS = ("README.md", "notebooks", "server_ext/deploy", "binder")
INVENTED = "vgd_kernel.features.greeter"
"""The feature that the reader of the manual writes."""


def shown_paths():
    command = ("git", "grep", "-hI", "-E", r"vgd_(kernel|server)\.", "--", *FOR_USERS)
    text = subprocess.check_output(command, cwd=ROOT, encoding="utf-8")
    paths = set(re.findall(r"\bvgd_(?:kernel|server)(?:\.\w+)+", text))
    for module, names in re.findall(r"from (vgd_[\w.]+) import (\w+(?:, \w+)*)", text):
        paths.update(f"{module}.{name}" for name in names.split(", "))
    return sorted(path for path in paths if not path.startswith(INVENTED))


@pytest.mark.integration
def test_every_path_in_the_manual_the_guide_and_the_chart_exists():
    paths = shown_paths()
    assert "vgd_server.hub.folder_configuration.configure_folder" in paths
    for path in paths:
        resolve_name(path)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("arguments", "code", "text"),
    [
        (("vgd_server.hub",), 2, "not started by a JupyterHub"),
        (("vgd_server.hub.chart_values", "--help"), 0, "--release"),
    ],
    ids=("service", "chart"),
)
def test_the_hubs_modules_run_as_programs(arguments, code, text):
    done = subprocess.run((sys.executable, "-Pm", *arguments), capture_output=True, text=True)
    assert done.returncode == code, done.stderr
    assert text in done.stdout + done.stderr
