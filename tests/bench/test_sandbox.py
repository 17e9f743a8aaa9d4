"""The programs that overstep; without bubblewrap, which would hide a hole in the layers below."""

from __future__ import annotations

import asyncio

import pytest
from sandbox.suite import all_programs, summary, try_all

from vgd_kernel.services.confinement.layers import level_of
from vgd_kernel.services.confinement.service import ForkedSandboxes

pytestmark = pytest.mark.long("services/confinement")


@pytest.mark.integration
@pytest.mark.timeout(600)
def test_every_program_that_oversteps_is_stopped_and_named(capsys) -> None:
    if level_of(asyncio.run(ForkedSandboxes(bubblewrap=False).layers())) != "kernel":
        pytest.skip("this machine has no Landlock or no seccomp")
    verdicts = asyncio.run(try_all(all_programs(), bubblewrap=False))
    with capsys.disabled():
        print(f"\n{summary(verdicts)}")
    assert len(verdicts) >= 60
    assert [verdict for verdict in verdicts if verdict.fault] == []
