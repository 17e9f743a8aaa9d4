"""*Predict* in the body of a loop."""

import pandas as pd
import pytest

from vgd_kernel import Flow, equipment

pytestmark = pytest.mark.exhaustive


@pytest.fixture(autouse=True)
def own_services(models, monkeypatch):
    # The cached services of this process may have another test's models.
    monkeypatch.setattr("vgd_kernel.app.runtime_services", equipment.runtime_services.__wrapped__)


def test_each_group_gets_its_predictions():
    table = pd.DataFrame({"g": ["x", "y", "x"], "a": [1.0, 2.0, 3.0], "b": [1.0, 0.0, 2.0]})
    end = Flow().add(table).for_each("g", at_once=2).predict("sum", column="y").collect()
    assert end.flow.run(wait=True).output(end)["y"].explode().tolist() == [11, 23, 2]


def test_items_are_reused_until_the_model_has_a_new_version(models):
    def result():
        run = flow.run(wait=True)
        return [*run.items()["worker"], *run.output(end)["y"].explode()]

    flow = Flow("nightly")
    rows = flow.add(pd.DataFrame({"a": [1.0], "b": [1.0]})).for_each(reuse=True)
    end = rows.predict("sum", column="y").collect()
    assert result() == ["thread 1", 11]
    assert result() == ["earlier run", 11]
    models.add("double.onnx", "sum", features=["a", "b"])
    assert result() == ["thread 1", 22]
