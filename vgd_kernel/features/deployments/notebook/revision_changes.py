"""Finds the deployments made from a flow, and decides what a new revision must restart."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.notebook.portable import portable
from vgd_kernel.model.document.pins import sends_at_start
from vgd_kernel.model.registry import installed
from vgd_kernel.notebook.change_detection import Copy
from vgd_kernel.notebook.drawn.notebook import this_notebook
from vgd_kernel.notebook.server import connect, known_server
from vgd_kernel.services.secrets.intake import outline
from vgd_kernel.services.server_discovery import local_roots, path_on_server

if TYPE_CHECKING:
    from vgd_kernel.engine.planning.differences import DeployKind
    from vgd_kernel.notebook.base_flow import BaseFlow
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.services.client import Client

Json = Mapping[str, Any]


def deployments_of(flow: Flow, space: str, hand_over: Callable[..., object]) -> Iterator[Copy]:
    """``hand_over`` updates a deployment, and takes the arguments of `Flow.hand_over`."""
    client = connect(space=space) if space else known_server()
    if client is None:
        return
    for status, revision in made_from(flow, client, client.deployments()):
        name, kind = status["name"], restart_kind(flow)
        entries = installed().pinned(portable(flow._with_fresh_ids(), flow.registry, warns=False))
        yield Copy(
            "deployment",
            name,
            name,
            f"revision {status['revision']}",
            outline(revision["flow"], flow.registry),
            outline(entries, flow.registry),
            partial(hand_over, name, strict=revision["strict"], kind=kind, space=space),
            is_stopped=status["desired"] != "running",
        )


def restart_kind(flow: BaseFlow) -> DeployKind:
    """Return what a new revision has to restart, so that all results come from that revision.

    A table that is read at the start reaches a changed step only if its source restarts too.
    """
    return "flows" if sends_at_start(flow, flow.registry) else "nodes"


def made_from(flow: Flow, client: Client, deployments: list[Any]) -> Iterator[tuple[Json, Json]]:
    """Yield the status and revision of each deployment that has the flow's source and tabs.

    A deployment without a source counts if it has the flow's name. Stages do not count, because
    they get their revisions by promotion.
    """
    notebook, names = this_notebook(), [each["name"] for each in deployments]
    sources = list(filter(None, (flow._origin()["source"], notebook.file if notebook else None)))
    paths = {*map(str, sources), *(path_on_server(each.resolve(), client.url) for each in sources)}
    for status in deployments:
        name, source = status["name"], status.get("source")
        is_stage = name.rpartition(".")[0] in names  # it is called NAME.STAGE
        if (source in paths if source else name == flow.name) and not is_stage:
            revision = client.revision(name, status["revision"])
            if name == flow.name or _tabs(revision["flow"]) & _tabs(flow):
                yield status, revision


def is_of_another_notebook(status: Json, client: Client) -> bool:
    """Return whether a deployment was made from a notebook that exists and is not this one."""
    notebook, source = this_notebook(), status.get("source") or ""
    if notebook is None or notebook.file is None or not source.endswith(".ipynb"):
        return False
    files = [(root / source).resolve() for root in local_roots(client.url)]
    return notebook.file.resolve() not in files and any(file.is_file() for file in files)


def _tabs(entries: Iterable[Json]) -> set[tuple[str, str]]:
    """Return the IDs and labels of a flow's tabs, which distinguish the flows of a notebook."""
    return {(each["id"], each.get("label", "")) for each in entries if each["type"] == "tab"}
