"""Displays the mesh in a notebook, as a table or a Plotly diagram."""

from __future__ import annotations

import math
import time
from collections.abc import Mapping
from datetime import datetime
from html import escape
from typing import TYPE_CHECKING, Any

import msgspec

from vgd_kernel.features.mesh import formatting
from vgd_kernel.features.mesh.snapshot import Connection, Machine, MeshSnapshot
from vgd_kernel.notebook.cards import CLEAR, card
from vgd_kernel.notebook.server import connect

if TYPE_CHECKING:
    import plotly.graph_objects as go

GREY = "#757575"
"""Legible on both white and black."""

COLORS = {"alive": "#2e7d32", "suspect": "#ef6c00", "apart": "#c62828", "refused": "#c62828"}
SYMBOLS = {"server": "square", "worker": "circle", "peer": "diamond"}
LINES: Mapping[str, Mapping[str, Any]] = {
    "idle": {"color": "rgba(128,128,128,0.35)", "width": 1},
    "libp2p": {"color": "#9c27b0", "width": 1.5, "dash": "dot"},
    "messages": {"color": "#1976d2", "width": 2.5},
    "relayed": {"color": "#ef6c00", "width": 2.5, "dash": "dash"},
    "down": {"color": "#c62828", "width": 2, "dash": "dot"},
}

MAX_LABELS = 24
"""With more machines, only servers and unhealthy ones are labeled, inside a ring of others."""

Place = tuple[float, float]


class MeshView:
    """A snapshot of the cluster's machines and links.

    Attributes:
        time: The time of the snapshot.
        machines: Servers, workers and libp2p peers, with their states and what runs on them.
        links: The links, with their latency, packet loss and message rate.
        problems: Descriptions of any other problems.
    """

    def __init__(self, snapshot: MeshSnapshot) -> None:
        """Wrap a snapshot; see `mesh`."""
        self.time = datetime.fromtimestamp(snapshot.time).astimezone()
        self.machines = snapshot.machines
        self.links = snapshot.links
        self.problems = snapshot.problems
        self._snapshot = snapshot

    def __repr__(self) -> str:
        return f"<mesh at {self.time:%H:%M:%S}: {formatting.summary(self._snapshot)}>"

    def _repr_html_(self) -> str:
        return card(
            f"Mesh at {self.time:%H:%M:%S}",
            about=". ".join((formatting.summary(self._snapshot), *self.problems)),
            columns=formatting.MACHINE_COLUMNS,
            rows=(list(formatting.machine_row(machine).values()) for machine in self.machines),
        )

    def figure(self) -> go.Figure:
        """Return a network diagram of the machines and links, with metrics on hover."""
        import plotly.graph_objects as go

        named = _named(self._snapshot)
        others = [machine for machine in self.machines if machine not in named]
        places = _ring(named, 0.55 if others else 1.0) | _ring(others, 1.2)
        links = formatting.notable_links(self._snapshot)
        figure = go.Figure()
        for style, line in LINES.items():
            ends = [(places[e.source], places[e.target]) for e in links if _style(e) == style]
            x, y = ([v for a, b in ends for v in (a[axis], b[axis], None)] for axis in (0, 1))
            if ends:
                figure.add_scatter(x=x, y=y, mode="lines", line=line, name=style, hoverinfo="skip")
        figure.add_trace(_link_labels(links, places, is_few=len(self.machines) <= 6))
        figure.add_trace(_marks(self.machines, {machine.id for machine in named}, places))
        axis = {"visible": False, "range": [-1.35, 1.35]}
        figure.update_layout(
            title={"text": escape(repr(self)[1:-1]), "font": {"size": 14}, "x": 0.01},
            height=460 if len(self.machines) <= MAX_LABELS else 720,
            margin={"l": 10, "r": 10, "t": 40, "b": 10},
            xaxis={**axis, "range": [-1.6, 1.6]},
            yaxis=axis,
            legend={"orientation": "h", "y": 0},
            template=None,
            font={"color": GREY, "size": 12},
            paper_bgcolor=CLEAR,
            plot_bgcolor=CLEAR,
        )
        return figure


def _named(snapshot: MeshSnapshot) -> list[Machine]:
    if len(snapshot.machines) <= MAX_LABELS:
        return list(snapshot.machines)
    ends = {id for e in snapshot.links if e.state != "up" for id in (e.source, e.target)}
    notable = (
        m for m in snapshot.machines if m.role == "server" or m.state != "alive" or m.id in ends
    )
    return list(notable)[:MAX_LABELS]


def _ring(machines: list[Machine], radius: float) -> dict[str, Place]:
    step = 2 * math.pi / max(1, len(machines))
    return {
        machine.id: (radius * math.sin(index * step), radius * math.cos(index * step))
        for index, machine in enumerate(machines)
    }


def _style(link: Connection) -> str:
    if link.state != "up":
        return link.state
    return {"wire": "messages", "libp2p": "libp2p"}.get(link.kind, "idle")


def _hover(row: Mapping[str, str]) -> str:
    return "<br>".join(f"{key}: {escape(text)}" for key, text in row.items() if text)


def _link_labels(
    links: list[Connection], places: Mapping[str, Place], *, is_few: bool
) -> dict[str, Any]:
    # off the middle, where the diagonals of the ring meet
    x, y = ([0.6 * places[e.source][i] + 0.4 * places[e.target][i] for e in links] for i in (0, 1))
    rows = [formatting.link_row(link) for link in links]
    figures = (
        (row["latency"], row["rate"], row["path"] if link.state != "up" else "")
        for link, row in zip(links, rows, strict=True)
    )
    return {
        "type": "scatter",
        "x": x,
        "y": y,
        "mode": "markers+text" if is_few else "markers",
        "marker": {"size": 4, "color": GREY},
        "text": [escape(" · ".join(filter(None, texts))) for texts in figures],
        "textposition": "top center",
        "hovertext": [_hover(row) for row in rows],
        "hoverinfo": "text",
        "showlegend": False,
    }


def _marks(
    machines: tuple[Machine, ...], named: set[str], places: Mapping[str, Place]
) -> dict[str, Any]:
    def label(machine: Machine) -> str:
        if machine.id not in named:
            return ""
        name = f"…{machine.name[-8:]}" if machine.role == "peer" else machine.name
        note = ""
        if machine.leads:
            note = "leader"
        elif machine.state != "alive":
            note = machine.state
        runs = sorted({part.deployment for part in machine.parts})[:2]
        below = escape(", ".join(filter(None, (note, *runs))))
        return f"<b>{escape(name)}</b>" + (f"<br>{below}" if below else "")

    def outward(x: float, y: float) -> str:
        row, column = "middle", "center"
        if abs(y) > 0.3:
            row = "top" if y > 0 else "bottom"
        if abs(x) > 0.3:
            column = "right" if x > 0 else "left"
        return f"{row} {column}"

    return {
        "type": "scatter",
        "x": [places[machine.id][0] for machine in machines],
        "y": [places[machine.id][1] for machine in machines],
        "mode": "markers+text",
        "marker": {
            "opacity": 1,
            "size": [20 if machine.id in named else 8 for machine in machines],
            "color": [COLORS.get(machine.state, GREY) for machine in machines],
            "symbol": ["star" if machine.leads else SYMBOLS[machine.role] for machine in machines],
        },
        "text": [label(machine) for machine in machines],
        "textposition": [outward(*places[machine.id]) for machine in machines],
        "hovertext": [_hover(formatting.machine_row(machine)) for machine in machines],
        "hoverinfo": "text",
        "showlegend": False,
    }


def mesh(at: formatting.Moment | None = None) -> MeshView:
    """Return the machines of the server's cluster and their links.

    Args:
        at: A time within the last day: ``"10m"`` (ago), ``"14:05"``, a datetime or a timedelta.
            Defaults to now.

    Raises:
        FlowError: The time cannot be parsed.
        ServerError: The server has no snapshot that old.
    """
    at_s = None if at is None else formatting.seconds_of(at, time.time())
    return MeshView(msgspec.convert(connect().mesh(at_s), MeshSnapshot))
