"""A kernel identifies the cells that a server executes for a page."""

import json

import pytest
from jupyter_client.manager import run_kernel
from patience import PATIENCE_S

pytestmark = pytest.mark.integration

ANNOUNCE = "from vgd_kernel.notebook.server_execution import announce; announce()"
SOURCE = """import json
from vgd_kernel.notebook.drawn.notebook import running_cell
cell = running_cell()
print(json.dumps([cell.id, cell.origin.get("path"), cell.is_unattended]))
"""


def announce(client, cell_id, path):
    metadata = {"announced": {"id": cell_id, "source": SOURCE}, "vgd": {"path": path}}
    content = {"code": ANNOUNCE, "silent": True}
    client.shell_channel.send(client.session.msg("execute_request", content, metadata=metadata))


def execute(client, source=SOURCE):
    outputs = []
    client.execute_interactive(
        source, allow_stdin=False, output_hook=outputs.append, timeout=PATIENCE_S
    )
    return json.loads("".join(output["content"].get("text", "") for output in outputs))


def test_each_announcement_identifies_one_execution_of_its_source():
    with run_kernel(kernel_name="python3", startup_timeout=PATIENCE_S) as client:
        announce(client, "first", "a.ipynb")
        announce(client, "second", "a.ipynb")
        assert execute(client, SOURCE + "# from another client") == ["", None, True]
        assert execute(client) == ["first", "a.ipynb", False]
        assert execute(client) == ["second", "a.ipynb", False]
        assert execute(client) == ["", None, True]

        announce(client, "first", "a.ipynb")  # the server refuses this run
        announce(client, "first", "renamed.ipynb")
        assert execute(client) == ["first", "renamed.ipynb", False]
