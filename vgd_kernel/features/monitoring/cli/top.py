"""``vgd top``: health, rates, errors, latency, queues and memory of every flow, live."""

import argparse
import json
import shutil
import sys
import time
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import datetime
from typing import Any

from vgd_kernel.cli.remote import server
from vgd_kernel.cli.terminal import visible
from vgd_kernel.model.errors import ServerError
from vgd_kernel.toolkit.units.times import local_time, parse_ago

NAME = "top"
HELP = "show live health and metrics for every flow"
PERMISSION = "deployments:read"

EVERY_S = 2.0
_SORTED_BY = {
    "health": "",
    "rate": "inputs",
    "errors": "errors",
    "latency": "p99_s",
    "queue": "queued",
    "cpu": "cpu",
    "memory": "memory_bytes",
}
_COLORS = {"failing": "31", "degraded": "33", "healthy": "32", "stopped": "2"}
_HEAD = ("FLOW", "HEALTH", "REV", "IN/S", "ERRORS/S", "P99", "QUEUE", "CPU", "MEMORY")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--sort", choices=_SORTED_BY, default="health", help="column to sort by, worst first"
    )
    parser.add_argument(
        "--once", action="store_true", help="print once and exit (default when piped)"
    )
    parser.add_argument(
        "--at",
        type=moment,
        metavar="TIME",
        help="show the state at a past time: 10m (ago), 14:05 or 2026-12-24T14:05",
    )


def moment(text: str) -> float:
    """Return a duration ago or a local time, today's unless it has a date, as a timestamp."""
    with suppress(ValueError):
        return time.time() - parse_ago(text)
    day = "" if "-" in text[:5] else f"{datetime.now().astimezone():%Y-%m-%d}T"
    padded = f"0{text}" if text[1:2] == ":" else text
    try:
        return datetime.fromisoformat(day + padded).timestamp()
    except ValueError:
        expected = "use a time such as 10m (ago), 14:05 or 2026-12-24T14:05"
        raise argparse.ArgumentTypeError(f"invalid time {text!r}: {expected}") from None


def run(arguments: argparse.Namespace) -> int:
    """Draw the table until Ctrl+C, or print it once."""
    with server() as client:
        overview = client.operations(at=arguments.at)
        if arguments.json:
            for flow in _in_order(overview, arguments.sort):
                print(json.dumps(flow, ensure_ascii=False))
        elif arguments.once or arguments.at or not sys.stdout.isatty():
            print("\n".join(line for _, line in lines_of(overview, arguments.sort)))
        else:
            print("\x1b[?1049h\x1b[?25l", end="")  # the alternate screen, without a cursor
            try:
                while True:
                    print(screen(overview, arguments.sort, *shutil.get_terminal_size()), end="")
                    sys.stdout.flush()
                    time.sleep(EVERY_S)
                    try:
                        overview = client.operations()
                    except ServerError as error:
                        overview["problems"] = [f"This is the last known state: {error}"]
            finally:
                print("\x1b[?25h\x1b[?1049l", end="", flush=True)
    return 0


def screen(overview: Mapping[str, Any], sort: str, width: int, height: int) -> str:
    """Return the escape sequences that draw the overview on the full terminal."""
    lines = list(lines_of(overview, sort))
    if len(lines) > height:
        more = len(lines) - height + 1
        lines[height - 1 :] = [("", f"… and {more} more; vgd top --once prints all")]
    drawn = [
        f"\x1b[{color}m{line[: width - 1]}\x1b[0m\x1b[K" if color else f"{line[: width - 1]}\x1b[K"
        for color, line in lines
    ]
    return "\x1b[H" + "\n".join(drawn) + "\x1b[J"


def lines_of(overview: Mapping[str, Any], sort: str) -> Iterator[tuple[str, str]]:
    """Yield each line with its color."""
    total, flows = overview["total"], _in_order(overview, sort)
    labels = Counter(map(_label, overview["flows"]))
    counts = ", ".join(f"{count} {label}" for label, count in labels.items())
    clock = local_time(overview["time"])
    if not flows:
        nothing = (
            "Nothing is deployed." if overview["is_live"] else "Nothing was recorded at that time."
        )
        yield "", f"{clock}  {nothing}"
        return
    rates = f"{_rate(total['inputs'])} in/s, {_rate(total['errors'])} errors/s"
    yield "1", f"{clock}  {counts}  {rates}"
    for problem in overview["problems"]:
        yield "33", visible(problem)
    rows = [_HEAD, *map(_cells, flows)]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    texts = [
        "  ".join(
            cell.ljust(width) if at < 2 else cell.rjust(width)
            for at, (cell, width) in enumerate(zip(row, widths, strict=True))
        )
        for row in rows
    ]
    yield "7", f"{texts[0]}  WHY"
    for flow, text in zip(flows, texts[1:], strict=True):
        yield _COLORS[flow["health"]], f"{text}  {visible(flow['reason'])}".rstrip()


def _in_order(overview: Mapping[str, Any], sort: str) -> list[dict[str, Any]]:
    return sorted(overview["flows"], key=lambda flow: -(flow.get(_SORTED_BY[sort]) or 0))


def _label(flow: Mapping[str, Any]) -> str:
    return str(flow["label"])


def _cells(flow: Mapping[str, Any]) -> tuple[str, ...]:
    def scaled(key: str, factor: float, form: str) -> str:
        return "-" if flow[key] is None else form.format(flow[key] * factor)

    p99_s = flow["p99_s"] or 0
    return (
        visible(flow["name"]),
        _label(flow),
        scaled("revision", 1, "{:.0f}"),
        _rate(flow["inputs"]),
        _rate(flow["errors"]),
        scaled("p99_s", 1, "{:.1f} s") if p99_s >= 1 else scaled("p99_s", 1000, "{:.3g} ms"),
        scaled("queued", 1, "{:,.0f}"),
        scaled("cpu", 100, "{:.0f} %"),
        scaled("memory_bytes", 2**-20, "{:,.0f} MiB"),
    )


def _rate(value: float | None) -> str:
    if value is None:
        return "-"
    return f"{value:,.0f}" if value >= 10 or not value else f"{value:.1f}"
