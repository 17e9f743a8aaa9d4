"""Formats rollouts, promotions, history metrics and URLs for the terminal and notebooks.

Also shows a progress bar while a rollout runs.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.progress import Progress
from vgd_kernel.features.deployments.rollouts.model import span_text

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client


Json = Mapping[str, Any]

_VALUES = {
    "same": "same in both",
    "differs": "has its own value",
    "only here": "only in {stage}",
    "missing": "not set in {stage}",
}


def follow(client: Client, name: str, timeout_s: float | None = None) -> dict[str, Any]:
    """Show the progress of a rollout as `Client.follow_rollout` does; return the deployment."""
    with Progress(name, unit="%") as show:
        return client.follow_rollout(
            name,
            lambda rollout: show(round(100 * rollout["progress"]), of=100, text=rollout["text"]),
            timeout_s=timeout_s,
        )


def percent(share: float | None) -> str:
    """Format a fraction as a percentage. A value below 1 is never rounded up to 100 %.

    >>> percent(0.25), percent(0.99951), percent(0.9999999), percent(None)
    ('25 %', '99.95 %', '99.99 %', '-')
    """
    if share is None:
        return "-"
    return f"{100 * share if share >= 1 else min(round(100 * share, 2), 99.99):g} %"


def figure_texts(figures: Json) -> dict[str, str]:
    """Return the formatted metrics of a history, by label."""
    mttr_s, incidents = figures["mttr_s"], figures["incidents"]
    rate = f"{figures['failed']} of {figures['deployments']}"
    return {
        "availability": percent(figures["availability"]),
        "within its limits": percent(figures.get("healthy")),
        "MTTR": "-" if mttr_s is None else f"{span_text(mttr_s)} (incidents: {incidents})",
        "change failure rate": f"{percent(figures['change_failure_rate'])} ({rate})",
        "deployments per day": f"{figures['deployments_per_day']:.3g}",
    }


def promotion_lines(promotion: Json) -> Iterator[str]:
    """Yield the lines that describe a promotion's changes and blockers."""
    stage, present = promotion["stage"], promotion["target_revision"]
    yield (
        f"{promotion['source']} revision {promotion['revision']} ({promotion['verdict']}) -> "
        f"{promotion['target']} ({f'now revision {present}' if present else 'new'})"
    )
    for change in promotion["changes"] or ["The flow is the same in both."]:
        yield from (f"  {line}" for line in change.splitlines())
    for name, standing in promotion["values"].items():
        yield f"  value {name}: {_VALUES[standing].format(stage=stage)}"
    for place, names in promotion["secrets"].items():
        yield f"  secret {', '.join(names)}: from {place}"
    source, target = (promotion["placement"][side] or "anywhere" for side in ("source", "target"))
    yield f"  placement: {target}" + (f" (tested: {source})" if source != target else "")
    yield from (f"! {obstacle}" for obstacle in promotion["obstacles"])


def url_lines(status: Mapping[str, Any]) -> list[str]:
    """Return a line for each URL in a deployment's JSON.

    >>> url_lines({"urls": [{"kind": "http", "method": "GET", "url": "http://127.0.0.1:1880/a"}]})
    ['GET http://127.0.0.1:1880/a']
    """
    from vgd_kernel.system.first_hop import owner_link

    lines = []
    for each in status.get("urls", ()):
        is_guarded = each["kind"] not in ("http", "websocket", "dashboard")
        url = owner_link(each["url"]) if is_guarded else each["url"]
        lines.append(f"{each['method'] or each['kind']} {url}")
    return lines
