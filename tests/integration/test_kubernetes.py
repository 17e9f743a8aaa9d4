"""The chart and the operator on a real API server, with processes for pods."""

from __future__ import annotations

from pathlib import Path

import pytest
from rehearse_kubernetes import rehearse

pytestmark = [pytest.mark.integration, pytest.mark.timeout(900)]


@pytest.mark.needs("etcd", "helm", "kubernetes")
@pytest.mark.defaults("kubernetes")
def test_a_flow_is_installed_scaled_and_upgraded_and_outlives_the_operator(tmp_path: Path) -> None:
    rehearse(tmp_path)
