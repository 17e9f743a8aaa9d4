"""The guide's notebook about an agent, with a real model; `test_notebooks.py` runs it without."""

import shutil

import pytest
from guide_runs import NOTEBOOKS, add_checks
from llama import llama_url

from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.settings import whole_environment

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.timeout(600)]


@pytest.mark.long("integration/test_notebooks.py", "integration/test_agent_deployment.py")
async def test_an_agent_uses_its_tool_asks_and_goes_on_after_a_kill(tmp_path):
    own = {"VGD_STATE_DIR": str(tmp_path / "state"), "JUPYTER_RUNTIME_DIR": str(tmp_path / "ran")}
    guide = shutil.copytree(NOTEBOOKS, tmp_path / "guide")
    add_checks(guide)
    outcome = await Runner(FLOW_COMMAND, whole_environment() | own).run(
        guide / "4_ai/3_agent.ipynb",
        {"model_url": llama_url(), "model_name": "smol"},
        run="r",
        folder=tmp_path / "run",
        progress=lambda _: None,
    )
    results = outcome.results
    assert (results["survived"], results["tools"], results["drafts"]) == (
        True,
        [{"city": "Paris"}],
        1,
    )
    assert "16" in results["reports"][0]
    assert results["reports"][1] == "Mild in Paris today."
