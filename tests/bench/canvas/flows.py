"""Large flows that the editor is measured with."""

from __future__ import annotations

from typing import Any

ROW = 25
STEP_X, STEP_Y = 200, 70
KINDS: tuple[dict[str, Any], ...] = (
    {"type": "change", "rules": [{"t": "set", "p": "a", "pt": "msg", "to": "1", "tot": "num"}]},
    {"type": "python", "code": "return msg", "outputs": 1},
    {"type": "delay", "pauseType": "delay", "timeout": "1", "timeoutUnits": "seconds"},
    {"type": "template", "template": "{{payload}}"},
)  # fmt: skip


def large_flow(nodes: int) -> list[dict[str, Any]]:
    """Return one tab with a grid of nodes, and one and a half wires per node."""
    entries: list[dict[str, Any]] = [{"id": "tab", "type": "tab", "label": "Large"}]
    for index in range(nodes):
        targets = [index + 1] if index + 1 < nodes else [0]
        if index % 2:
            targets.append((index + ROW) % nodes)
        row, column = divmod(index, ROW)
        entries.append(
            {
                "id": f"n{index}",
                "z": "tab",
                "name": f"step {index} of row {row}",
                "x": 120 + column * STEP_X,
                "y": 60 + row * STEP_Y,
                "wires": [[f"n{target}" for target in targets]],
                **KINDS[index % len(KINDS)],
            }
        )
    return entries


def busy_flow(chains: int, rate: int) -> list[dict[str, Any]]:
    """Return chains of a Python source, three steps and a debug node; `rate` messages/s in all.

    Args:
        chains: How many chains stand below each other.
        rate: Messages per second that all sources together send.
    """
    entries: list[dict[str, Any]] = [{"id": "tab", "type": "tab", "label": "Busy"}]
    per_tick = max(1, rate // (chains * 10))
    burst = f"return [[{{'payload': i}} for i in range({per_tick})]]"
    for chain in range(chains):
        y = 60 + chain * STEP_Y
        names = [f"{kind}{chain}" for kind in ("tick", "burst", "step", "pass", "end")]
        bodies: list[dict[str, Any]] = [
            {"type": "inject", "repeat": "0.1", "once": True, "props": [{"p": "payload"}],
             "payload": "", "payloadType": "date"},
            {"type": "python", "code": burst, "outputs": 1},
            KINDS[0],
            {"type": "python", "code": "return msg", "outputs": 1},
            KINDS[0],
        ]  # fmt: skip
        for column, (name, body) in enumerate(zip(names, bodies, strict=True)):
            wires = [[names[column + 1]]] if column + 1 < len(names) else [[]]
            place = {"x": 120 + column * STEP_X, "y": y}
            entries.append({"id": name, "z": "tab", "name": name, **place, "wires": wires, **body})
    return entries
