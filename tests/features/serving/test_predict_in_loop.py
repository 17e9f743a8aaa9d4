"""*Predict* in the body of a loop."""

import pandas as pd
import pytest

from vgd_kernel import Flow, equipment

pytestmark = pytest.mark.exhaustive


def test_each_group_gets_its_predictions(models, monkeypatch):
    # The cached services of this process may have another test's models.
    monkeypatch.setattr("vgd_kernel.app.runtime_services", equipment.runtime_services.__wrapped__)
    table = pd.DataFrame({"g": ["x", "y", "x"], "a": [1.0, 2.0, 3.0], "b": [1.0, 0.0, 2.0]})
    end = Flow().add(table).for_each("g", at_once=2).predict("sum", column="y").collect()
    assert end.flow.run(wait=True).output(end)["y"].explode().tolist() == [11, 23, 2]
