"""A deployment as a notebook shows it."""

import pytest
from plotly.graph_objects import Figure

from vgd_kernel.features.deployments.notebook.deployment import Deployment
from vgd_kernel.features.deployments.notebook.displays import COLORS, PENDING, draw


def part(name, state, **fields):
    return {"name": name, "replica": 0, "state": state, "reason": "", "worker": "edge-1",
            "rate": 1234.0, **fields}  # fmt: skip


@pytest.fixture
def shown(monkeypatch):
    """Return the HTML of a deployment with some partitions."""

    def show(*parts):
        status = {"state": "running", "revision": 2, "worker": "edge-1", "partitions": list(parts)}
        monkeypatch.setattr(Deployment, "status", lambda self: status)
        return Deployment("plant")._repr_html_()

    return show


def test_a_deployment_in_parts_shows_each_with_its_worker_and_rate(shown):
    html = shown(
        part("main", "running"),
        part("<b>", "waiting", replica=1, worker=None, reason="no worker has site=x"),
    )
    assert "running</td><td>edge-1</td><td>1,234 messages/s</td>" in html
    assert "<td>&lt;b&gt; #1</td>" in html
    assert "waiting</td><td></td><td>no worker has site=x</td>" in html
    assert COLORS["running"] in html


def test_a_deployment_is_displayed_with_its_figure_below(shown, monkeypatch, capsys):
    shown(part("main", "running"))
    monkeypatch.setattr(Deployment, "figure", lambda self: Figure())
    Deployment("plant")._ipython_display_()  # outside of a notebook the outputs are printed
    card, picture = capsys.readouterr().out.splitlines()
    assert "'text/html': " in card
    assert "'application/vnd.plotly.v1+json': " in picture


def test_a_deployment_that_is_whole_shows_no_parts(shown):
    assert "messages/s" not in shown(part("main", "running"))


def test_a_figure_has_the_parts_over_their_workers_and_the_messages_of_each_second():
    parts = [
        part("vision", "running", replica=1),
        part("main", "running"),
        part("gpu", "waiting", worker=None, reason="no worker has 1 GPU free"),
    ]
    status = {"name": "plant", "state": "waiting", "revision": 2, "partitions": parts}
    workers, line = draw(status, [90.0, 99.2, 99.6, 100.0], until=100.0, span_s=5).data
    assert list(zip(workers.x, workers.y, workers.text, strict=True)) == [
        ("no worker", 0, "gpu"),
        ("edge-1", 0, "main"),
        ("edge-1", 1, "vision #1"),
    ]
    assert workers.marker.color == (PENDING, COLORS["running"], COLORS["running"])
    assert workers.customdata[0] == "no worker has 1 GPU free"
    assert (line.x, line.y) == ((-4, -3, -2, -1, 0), (0, 0, 0, 0, 3))
