"""Checks for link in, link out and link call nodes with missing or no targets."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from vgd_kernel.model.checks.view import Entry, View, make_problem
from vgd_kernel.model.document.wiring import links_of
from vgd_kernel.model.errors import Problem


def check_links(view: View) -> Iterator[Problem]:
    links = links_of(view.document)
    for entry in view.of_type("link out"):
        if entry.get("mode", "link") == "link":
            valid = [link for link in links.get(entry["id"], ()) if _is_link_in(view, link)]
            yield from _missing(
                view, entry, _declared(entry), "messages sent to it are dropped", valid
            )
            if not links.get(entry["id"]):
                yield _unlinked(entry, "is not linked to a link in node")
    called = {target for entry in view.of_type("link call") for target in _declared(entry)}
    linked = called.union(*links.values())
    by_name = view.calls_links_by_name()
    for entry in view.of_type("link in"):
        if entry["id"] not in linked and not by_name:
            yield _unlinked(entry, "is not linked from any link out or link call node")
    for entry in view.of_type("link call"):
        if entry.get("linkType", "static") != "dynamic":
            yield from _missing(view, entry, _declared(entry), "every message fails", ())
            if not _declared(entry):
                yield _unlinked(entry, "does not call a link in node")


def _declared(entry: Entry) -> list[str]:
    links = entry.get("links")
    if isinstance(links, str):
        return [links] if links else []
    return [str(link) for link in links] if isinstance(links, list) else []


def _is_link_in(view: View, id: str) -> bool:
    return id in view.document and view.document.entry(id)["type"] == "link in"


def _missing(
    view: View, entry: Entry, links: Iterable[str], effect: str, valid: Collection[str]
) -> Iterator[Problem]:
    """Yield a problem for each link whose target is missing.

    It is an error for a link call without a valid link, because the call fails. A link out node
    only drops its messages.
    """
    for link in links:
        if link not in view.document:
            seen = f'The link target "{link}" is not in the flow'
        elif view.document.entry(link)["type"] != "link in":
            seen = f'The link target "{link}" is a {view.document.entry(link)["type"]} node'
        else:
            continue
        yield make_problem(
            entry,
            "links",
            seen,
            "a link in node in this flow",
            f"Choose another target; {effect}.",
            code="missing-link",
            severity="warning" if valid or entry["type"] != "link call" else "error",
        )


def _unlinked(entry: Entry, seen: str) -> Problem:
    action = "Select a link in the node's form, or remove the node."
    return make_problem(entry, "links", f"This node {seen}", "", action, code="unlinked")
