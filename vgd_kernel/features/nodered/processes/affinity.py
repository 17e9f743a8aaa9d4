"""Finds the tabs of a flows file that share memory and must run in one process. No I/O.

A tab includes its nodes, the subflows of its instances, and the config nodes that these refer to. A
*bond* joins tabs that must run together, and gives the reason.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from vgd_kernel.model.catalog.type_names import FLOW_WIDE
from vgd_kernel.model.document.expand import SUBFLOW_PREFIX
from vgd_kernel.model.document.wiring import is_node
from vgd_kernel.model.registry import entry_name, has_type, mention
from vgd_kernel.toolkit.distribution.shared_state import (
    Entry,
    calls_by_name,
    is_copied,
    is_variable,
    main_process_reason,
    texts_in,
)

LOOSE = ""
"""A pseudo-tab for entries that are on no tab and that no tab needs. It never moves."""

_CONFIG_FIELDS = frozenset({"broker", "client", "proxy", "server", "tls"})
_PLAIN_START = re.compile(r"[\w/.~-]*")


@dataclass(frozen=True, slots=True)
class Bond:
    """Tabs that must run in one process.

    Attributes:
        reason: The explanation, as the end of a sentence.
        is_to_main: Whether they must run in the main process.
    """

    tabs: tuple[str, ...]
    reason: str
    is_to_main: bool = False


class Bonds:
    """The bonds of a flows file; ``needs`` has the entry IDs of each enabled tab and `LOOSE`."""

    def __init__(self, entries: Mapping[str, Entry]) -> None:
        self._entries = entries
        self._inside: dict[str, list[str]] = defaultdict(list)
        for id, entry in entries.items():
            if entry["type"] not in ("tab", "subflow"):
                self._inside[self._container(entry)].append(id)
        outside = self._inside[LOOSE]
        self._configs = dict.fromkeys(id for id in outside if not is_node(entries[id]))
        common = [id for id in outside if has_type(entries[id], *FLOW_WIDE)]
        self._sharers: dict[tuple[str, str], dict[str, None]] = defaultdict(dict)
        self._routes: list[tuple[str, str, str]] = []
        self._callers: dict[str, str] = {}
        self._callees: dict[str, None] = {}
        self._bound: dict[str, str] = {}
        self.needs: dict[str, set[str]] = {
            id: self._walk(id, [id, *self._inside[id], *common])
            for id, entry in entries.items()
            if entry["type"] == "tab" and not entry.get("disabled")
        }
        needed = set[str]().union(*self.needs.values())
        self.needs[LOOSE] = self._walk(LOOSE, [id for id in outside if id not in needed])
        self.all = tuple(self._bonds())

    def _container(self, entry: Entry) -> str:
        """Return the tab or subflow that contains an entry, or `LOOSE`."""
        z = str(entry.get("z") or "")
        return z if self._entries.get(z, {}).get("type") in ("tab", "subflow") else LOOSE

    def _walk(self, tab: str, first: list[str]) -> set[str]:
        needed, waiting = set(first), first[::-1]
        while waiting:
            entry = self._entries[waiting.pop()]
            more = list(self._subflow_of(entry))
            if entry["type"] != "comment" and not entry.get("d"):
                self._examine(tab, entry)
                more += self._follow(tab, entry)
            waiting += (id for id in dict.fromkeys(more) if id not in needed)
            needed.update(more)
        return needed

    def _subflow_of(self, entry: Entry) -> Iterator[str]:
        id = entry["type"].removeprefix(SUBFLOW_PREFIX)
        if id != entry["type"] and id in self._entries:
            yield id
            yield from self._inside[id]

    def _follow(self, tab: str, entry: Entry) -> Iterator[str]:
        """Yield an entry's config nodes, and record its references to other tabs."""
        for key, text in texts_in(entry):
            if key in _CONFIG_FIELDS and is_variable(text):  # it may become any of them
                yield from self._configs
            elif text in self._configs:
                yield text
            elif text in self._entries and self._entries[text]["type"] not in ("tab", "subflow"):
                other = self._container(self._entries[text])
                around = self._entries.get(other, {})
                if other != tab and around.get("type") != "subflow" and not around.get("disabled"):
                    pair = sorted((tab, other))
                    how = "a link" if entry["type"].startswith("link ") else _name(entry)
                    self._sharers[repr(pair), f"{how} connects them"].update(dict.fromkeys(pair))

    def _examine(self, tab: str, entry: Entry) -> None:
        kind, container = entry["type"], self._container(entry)
        if tab not in self._bound:
            why = main_process_reason(entry, in_subflow=container not in (tab, LOOSE))
            if why:
                self._bound[tab] = f"{_name(entry)} {why}"
        if entry["id"] in self._configs and not is_copied(entry):
            self._sharers[entry["id"], f"they share {_name(entry)}"][tab] = None
        if kind == "function" and entry.get("libs"):
            self._sharers["", "their functions load modules into one Node.js process"][tab] = None
        if kind == "websocket-listener":
            path = str(entry.get("path") or "").removeprefix("/")
            self._sharers["", f"they listen for WebSockets on /{path}"][tab] = None
        if kind == "http in":
            method = str(entry.get("method") or "get").lower()
            self._routes.append((tab, method, str(entry.get("url") or "")))
        if kind == "link in":
            self._callees[tab] = None
        if calls_by_name(entry):
            self._callers.setdefault(tab, _name(entry))

    def _bonds(self) -> Iterator[Bond]:
        for tab, reason in self._bound.items():
            if tab != LOOSE:
                yield Bond((tab,), reason, is_to_main=True)
        for (_, reason), tabs in self._sharers.items():
            if len(tabs) > 1:
                yield Bond(tuple(tabs), reason)
        for tab, name in self._callers.items():
            if len(tabs := {tab: None, **self._callees}) > 1:
                yield Bond(tuple(tabs), f"{name} may call any link in node")
        yield from _rival_routes(self._routes)


def _rival_routes(routes: Iterable[tuple[str, str, str]]) -> Iterator[Bond]:
    """Join tabs whose routes may match the same request, since only one run can order them.

    Two routes may conflict if they are equal, or if one starts with the other's prefix before its
    first variable part. In sorted order, such routes directly follow the pattern.
    """
    starts = []
    for tab, method, url in routes:
        path = url.lower().strip("/")
        start = _PLAIN_START.findall(path)[0]
        is_plain = start == path
        if not is_plain:  # the character before `?` or `*` is optional, the slash before `:a?` too
            start = "" if "|" in path else start[:-1]
        starts.append((method, start, is_plain, url, tab))
    starts.sort()
    for index, (method, start, is_plain, url, tab) in enumerate(starts):
        tabs = {tab: None}
        for later in range(index + 1, len(starts)):
            other_method, other, _, _, other_tab = starts[later]
            if other_method != method or not (
                other == start if is_plain else other.startswith(start)
            ):
                break
            tabs[other_tab] = None
        if len(tabs) > 1:
            yield Bond(tuple(tabs), f"{method.upper()} {url} may match the same requests as others")


def _name(entry: Entry) -> str:
    return f'the tab "{entry_name(entry)}"' if entry["type"] == "tab" else mention(entry)
