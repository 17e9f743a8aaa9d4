"""The files that a Python environment may list."""

import pytest

from vgd_kernel.features.environments.nodes.python_environment import PythonEnvironment
from vgd_kernel.model.errors import NodeConfigError


def files_of(*names):
    entry = {"id": "e", "type": "python environment", "files": [*names]}
    return PythonEnvironment.parse(entry).files


@pytest.mark.parametrize("name", [".env", " .env", "\t../rates.csv", " /srv/rates.csv"])
def test_hidden_files_and_those_outside_the_folder_are_refused(name):
    with pytest.raises(NodeConfigError, match="hidden or outside"):
        files_of(name)


def test_spaces_around_names_are_ignored():
    assert files_of(" data/rates.csv ", " ") == ["data/rates.csv"]
