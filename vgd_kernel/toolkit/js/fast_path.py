"""Finds the JavaScript functions whose result may differ between the Python engine and Node-RED.

The engine copies values between V8 and Python. That is exact if three things hold:

1. The code is in the allowlist of `subset`.
2. Only plain data leaves it, or dates and buffers that no core node interprets. Even plain data
   can have ``undefined``, NaN or holes, so only the core nodes in `_EXACT` may interpret it.
3. No object is in two places (the messages, a context key, a timer) while something can change it.

Whatever cannot be shown to hold counts as a difference.

`restart_losses` also reports the context values of a function that a restart cannot restore.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from functools import lru_cache
from itertools import combinations
from typing import Any, NamedTuple

from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.toolkit.distribution.shared_state import Entry, texts_in, uses_global
from vgd_kernel.toolkit.js.subset import (
    KEY,
    MESSAGE,
    PART,
    SCALAR,
    Effects,
    Objects,
    UnknownSyntaxError,
    UnprovenError,
)


class Difference(NamedTuple):
    """The construct in a function that may behave differently in Python, and its effect."""

    cause: str
    effect: str
    may_be_invalid: bool = False


_SHARED = Difference(
    "may share an object or buffer, such as between a context and a message",
    "a change to one of them may not reach the other",
)
_SHARED_BY_OTHERS = _SHARED._replace(
    cause="runs beside core nodes that may share an object between a context and a message"
)
_CAPTURED = Difference(
    "may use an object later, after sending or storing it", "it misses later changes"
)
_INTERPRETED = Difference(
    "may pass a date, a buffer or an irregular array to a core node",
    "that node may convert it differently",
)
_CONVERTED = Difference(
    "may convert, sort or evaluate the values of a JavaScript function",
    "undefined, NaN, holes in arrays or emoji may give another result",
)
_WITHOUT_PARTS = Difference(
    "may set msg.parts to undefined or null", "a switch, join or batch node accepts that message"
)
_SETS_PARTS = re.compile(r"""(?:(?:\.parts|\[['"]parts['"]\])\s*=|[{,]\s*parts\s*:)(?!=|\s*\{)""")
_LEAVES_HOLES = Difference(
    "sets an item of an array that a JavaScript function may get", "gaps are null instead of holes"
)
_LISTS_KEYS = Difference(
    "lists the keys of what may be a JSONata result or a linked message",
    "the keys `sequence` and `_event` are missing",
)
_PRINTS_REQUEST = Difference(
    "prints or lists what may be an HTTP request or response", "they lack the fields of Node.js"
)
_WITHOUT_METHODS = Difference(
    "may call hasOwnProperty on req.cookies", "that works for a request without cookies"
)
_WITHOUT_SHARING = frozenset({
    _CONVERTED, _INTERPRETED, _LEAVES_HOLES, _LISTS_KEYS, _PRINTS_REQUEST, _WITHOUT_METHODS,
    _WITHOUT_PARTS,
})  # fmt: skip
_SEES_REQUEST = re.compile(
    r"\b(?:stringify|inspect)\(\s*msg\s*[,)]"
    r"|\b(?:stringify|inspect|keys|values|entries)\(\s*msg\.re[qs]\s*[,)]"
)
_ENUMERATES = re.compile(r"\bObject\.(?:keys|values|entries)\b|\bfor\s*\([^;()]*\bin\b")
_SEES_EVENT = re.compile(r"\b_event\b|(?:\b(?:keys|values|entries)\(|\bin)\s*msg\s*\)")
_METHODS = (
    r"anchor|at|big|blink|bold|char(?:Code)?At|codePointAt|concat|constructor|copyWithin|entries"
    r"|(?:ends|starts)With|every|fill|filter|find(?:Last)?(?:Index)?|fixed|flat(?:Map)?|forEach"
    r"|font(?:color|size)|hasOwnProperty|includes|(?:i|lastI)ndexOf|is(?:PrototypeOf|WellFormed)"
    r"|italics|join|keys|link|localeCompare|map|match(?:All)?|normalize|pad(?:End|Start)|pop|push"
    r"|propertyIsEnumerable|reduce(?:Right)?|repeat|replace(?:All)?|reverse|search|(?:un)?shift"
    r"|slice|small|some|sort|splice|split|strike|sub(?:str(?:ing)?)?|sup|trim(?:[A-Z]\w+)?|values"
    r"|to(?:Exponential|Fixed|Precision|Reversed|Sorted|Spliced|WellFormed|\w*Case|\w*String)"
    r"|valueOf|with|__\w+__"
)
"""The inherited methods of strings, numbers, arrays and objects, which Python copies lack."""

_INHERITED = re.compile(
    rf"""(?:^|{{{{[{{&#^\s]*)[\w$.[\]'"]+(?:\.|\[['"])(?:{_METHODS})\b(?!\()"""
    rf"|(?s:{{{{#.*){{{{[{{&#^\s]*(?:{_METHODS})\s*}}}}"
)
"""A path that may read one of them, or a tag in a section of a template."""

_EMULATED = "it runs in an emulation, where that may give another result"
_NO_SANDBOX = "that object lacks msg and env, and getters become constants in messages"
_CODES = ("func", "initialize", "finalize")
_PLAIN = frozenset({"array", "copy", "object", MESSAGE, PART})
_TYPED = frozenset({"Array", "Buffer", "Date", "match"})
_INTERPRETERS = frozenset({
    "batch", "change", "csv", "html", "inject", "join", "json", "range", "rbe", "sort", "split",
    "switch", "template", "trigger", "xml", "yaml",
})  # fmt: skip
"""The core nodes that use contexts, or do more with a message than pass it on or transmit it."""

_EXACT = frozenset({
    "batch", "change", "inject", "join", "json", "range", "rbe", "split", "switch", "template",
    "trigger",
})  # fmt: skip
_SOURCES = frozenset({"http in", "inject", "mqtt in", "tcp in", "udp in", "watch", "websocket in"})
_ONLY_WIRED = _INTERPRETERS | {"delay", "exec", "file in", "http request", "junction"}
"""The core nodes that get values only through their wires, unless they name a context."""

_EXPRESSIONS = frozenset({"jsonata", "jsonata_exp", "re", "reduce", "regex"})
_EXPRESSION_FIELDS = {"propertyType": "property", "t": "v", "tot": "to", "v2t": "v2", "vt": "v"}
_TARGETS = frozenset({"field", "outproperty", "p", "property", "propertyOut"})
_NAMES_CONTEXT = re.compile(
    r"^(?:env|flow|global)$|\$(?:flow|global)Context|\{[\s{&#^]*(?:flow|global)"
)
_READS_REQUEST = re.compile(r"\breq\W+(?:body|query)\b")
_SCOPE = r"(?<![\w$.])(?:context\.)?(?:context|flow|global)"
_SETS_PROPERTY = re.compile(
    rf"""(?<!['"])({_SCOPE}(?:\.[\w$]+|\[[^\[\]]*\]))[\w$.]*\s*(?:[-+*/|?]{{0,2}}=(?![=>])|\+\+|--)"""
    rf"|assign\(({_SCOPE}),"
)
_NAMES_SCOPE = re.compile(rf"(?<![\w$.])(\w+)\s*=\s*({_SCOPE})\s*[;,\n]")
_USES_KEY = re.compile(rf"""{_SCOPE}\.[gs]et\(\s*['"`](\w+)(?!\w|['"`],\s*set(?:Time|Inter))""")
_CREATES_GLOBAL = re.compile(r"""\btypeof (\w+)\s*===?\s*['"]undefined['"]\s*\)[\s{]*\1\s*=""")
_MAY_KEEP = re.compile(rf"{_SCOPE}\b|\b(?:this|typeof|await|then|set(?:Timeout|Interval))\b")


class _Use(NamedTuple):
    """The ways in which nodes may use objects in each *place*: messages (`PART`) or context keys.

    Attributes:
        links: Pairs of places that may get the same object.
        changed: The places whose objects they change in place, or compare by identity.
        inspected: The keys whose objects they look into.
        stored: The keys that they set.
        filled: The keys that they may set to an object.
        typed: The kinds of `_TYPED` that they send or store. A copy loses their identity.
        uncloned: The objects that several of their messages may have in common.
    """

    links: frozenset[tuple[str, str]] = frozenset()
    changed: Objects = SCALAR
    inspected: Objects = SCALAR
    stored: Objects = SCALAR
    filled: Objects = SCALAR
    typed: frozenset[str] = frozenset()
    uncloned: Objects = SCALAR


def differences(entries: Iterable[Entry]) -> dict[str, Difference]:
    """Return the difference of each JavaScript function, or core node beside one, by ID.

    >>> list(differences([{"id": "f", "type": "function", "func": "flow.get('a').push(msg.a)"}]))
    ['f']
    >>> differences([{"id": "f", "type": "function", "func": "msg.a = flow.get('a')"}])
    {}
    """
    return Analysis().differences(entries)


class Analysis:
    """Finds the `differences` of a flow's revisions, examining only the tabs that have changed."""

    def __init__(self) -> None:
        self._links: dict[str, tuple[list[Entry], set[str]]] = {}
        self._results: dict[str, tuple[list[Entry], dict[str, Difference]]] = {}

    def differences(self, entries: Iterable[Entry]) -> dict[str, Difference]:
        enabled = [entry for entry in entries if not entry.get("d")]
        if not any(map(_is_javascript, enabled)):
            return {}
        self._results = _updated(self._results, self.connected(enabled), _differences_in)
        return {id: each for _, own in self._results.values() for id, each in own.items()}

    def connected(self, entries: Iterable[Entry]) -> dict[str, list[Entry]]:
        """Group the entries of tabs and subflows between which messages or context values pass."""
        tabs, owners, groups = defaultdict[str, list[Entry]](list), {}, _Groups()
        for entry in entries:
            tab = owners[entry["id"]] = str(entry.get("id" if entry["type"] == "subflow" else "z"))
            tabs[tab].append(entry)
        self._links = _updated(self._links, tabs, _links_of)
        for tab, (_, links) in self._links.items():
            groups.join(tab, *links, *(owners[id] for id in links if id in owners))
        result = defaultdict[str, list[Entry]](list)
        for tab, own in tabs.items():
            result[groups.find(tab)] += own
        return result


def _updated[T](
    earlier: Mapping[str, tuple[list[Entry], T]],
    groups: Mapping[str, list[Entry]],
    examine: Callable[[list[Entry]], T],
) -> dict[str, tuple[list[Entry], T]]:
    """Return each group with its result, which is the earlier one if its entries are equal."""
    return {
        id: (group, old[1] if (old := earlier.get(id)) and old[0] == group else examine(group))
        for id, group in groups.items()
    }


def _differences_in(entries: Collection[Entry]) -> dict[str, Difference]:
    """Return the differences in one group of connected tabs."""
    if not any(map(_is_javascript, entries)):
        return {}
    result, members = dict[str, Difference](), list[tuple[Entry, _Use]]()
    reached, readers = _reached_by_functions(entries), _request_readers(entries)
    for entry in entries:
        for use in _uses(entry):
            if isinstance(use, _Use):
                members.append((entry, use))
            elif entry.get("language") != "typescript":  # which Node-RED lacks
                result.setdefault(str(entry["id"]), use)
    functions = [(str(entry["id"]), use) for entry, use in members if _is_javascript(entry)]
    if functions:
        for entry, _ in members:
            if entry["id"] in reached and not (_is_javascript(entry) or _is_exact(entry)):
                result[str(entry["id"])] = _CONVERTED
    for id, difference in _sharing_differences(members, functions, readers):
        result.setdefault(id, difference)
    for id, difference in _core_differences(entries):
        result.setdefault(id, difference)
    return result


def _sharing_differences(
    members: Collection[tuple[Entry, _Use]],
    functions: Collection[tuple[str, _Use]],
    readers: Collection[str],
) -> Iterator[tuple[str, Difference]]:
    """Yield the functions for which it matters that the other nodes get copies of objects."""
    columns = zip(_Use(), *(use for _, use in members), strict=True)
    total = _Use._make(SCALAR.union(*column) for column in columns)
    shared = _shared_places(total)
    users = [id for id, use in functions if shared & use.changed.union(use.inspected, *use.links)]
    interprets = any(entry["type"] in _INTERPRETERS - {"inject"} for entry, _ in members)
    is_linked = any(PART in link for link in total.links)
    changes_parts = PART in total.changed or (is_linked and total.changed)
    for id, use in functions:
        is_copied = (use.typed and total.changed) or (use.uncloned and changes_parts)
        is_stale = id in readers and PART in total.changed
        if is_copied or is_stale or id in users:
            yield id, _sharing_of(shared & use.stored.union(use.inspected, *use.links))
        elif shared and not users:
            yield id, _SHARED_BY_OTHERS
        elif use.typed and interprets:
            yield id, _INTERPRETED


def _core_differences(entries: Collection[Entry]) -> Iterator[tuple[str, Difference]]:
    """Yield the nodes of connected tabs that may notice a core node's difference in Python."""
    kinds = {entry["type"] for entry in entries}
    has_jsonata = any(text == "jsonata" for entry in entries for _, text in _inexact_texts(entry))
    for entry in entries:
        id, code = str(entry["id"]), str(entry.get("func")) if _is_javascript(entry) else ""
        if _sets_index(entry):
            yield id, _LEAVES_HOLES
        if kinds & {"batch", "join", "switch"} and _SETS_PARTS.search(code):
            yield id, _WITHOUT_PARTS
        sees_event = kinds & {"link call", "link out"} and _SEES_EVENT.search(code)
        if sees_event or (has_jsonata and _ENUMERATES.search(code)):
            yield id, _LISTS_KEYS
        if "http in" in kinds and _SEES_REQUEST.search(code):
            yield id, _PRINTS_REQUEST
        if "http in" in kinds and re.search(r"\breq\.cookies\b", code) and "hasOwnProperty" in code:
            yield id, _WITHOUT_METHODS


def _sharing_of(places: Objects) -> Difference:
    """Return the difference of a function that shares objects, with the keys that are known."""
    keys = sorted(place.removeprefix(KEY) for place in places - {KEY} if place.startswith(KEY))
    if not keys:
        return _SHARED
    names = " or ".join(f'"{key}"' for key in keys)
    return _SHARED._replace(
        cause=f"may share an object between the context key {names} and a message or another key"
    )


def _is_exact(entry: Entry) -> bool:
    kind = entry["type"]
    is_expression = any(text in _EXPRESSIONS for _, text in _inexact_texts(entry))
    is_inherited = any(_INHERITED.search(text) for _, text in texts_in(entry))
    is_plain = not (is_expression or is_inherited or _sets_index(entry))
    return kind == "inject" or (kind in _EXACT and is_plain)


def _inexact_texts(entry: Entry) -> Iterable[tuple[str, str]]:
    """Return a node's fields and their texts, except for the types of exact JSONata formulas."""
    if entry["type"] in ("change", "switch") and isinstance(rules := entry.get("rules"), list):
        entry = {**_without_formulas(entry), "rules": [*map(_without_formulas, rules)]}
    return texts_in(entry)


def _sets_index(entry: Entry) -> bool:
    """Return whether a change node writes to an item of an array."""
    rules = entry.get("rules") if entry["type"] == "change" else None
    if not isinstance(rules, list):
        return False
    paths = (
        str(rule.get(field))
        for rule in rules
        if isinstance(rule, Mapping)
        for field in (("p", "to") if rule.get("t") == "move" else ("p",))
    )
    return any(re.search(r"\[[^'\"]|\.\d", path) for path in paths)


def _without_formulas(fields: Any) -> Any:
    """Return a node or rule without the type fields of JSONata that Python evaluates exactly."""
    from vgd_kernel.toolkit.js.jsonata_selectors import Formula

    if not isinstance(fields, Mapping):
        return fields
    return {
        name: value
        for name, value in fields.items()
        if name not in _EXPRESSION_FIELDS
        or value not in ("jsonata", "jsonata_exp")
        or not Formula.parse(str(fields.get(_EXPRESSION_FIELDS[name], "")))
    }


def _request_readers(entries: Collection[Entry]) -> set[str]:
    """Return the nodes that may read a request's payload after a branch. Clones share `req`."""
    sinks = {entry["id"] for entry in entries if entry["type"] in ("debug", "http response")}
    for entry in entries:
        ports = [port for port, to in wires_of(entry) if to not in sinks]
        if len(set(ports)) < len(ports):
            return {str(e["id"]) for e in entries if _READS_REQUEST.search(str(e.get("func")))}
    return set()


def _reached_by_functions(entries: Collection[Entry]) -> set[str]:
    """Return the nodes that may get a value of a function, through wires or in any other way."""
    receivers = {str(entry["id"]): [to for _, to in wires_of(entry)] for entry in entries}
    subflows = {entry["id"] for entry in entries if entry["type"] == "subflow"}
    wired = {to for ids in receivers.values() for to in ids}
    reached = [
        str(entry["id"])
        for entry in entries
        if entry["type"] not in (_ONLY_WIRED if entry["id"] in wired else _SOURCES)
        or entry.get("z") in subflows
        or _use_of_core_node(entry).inspected
    ]
    result = set(reached)
    for id in reached:
        new = set(receivers.get(id, ())) - result
        reached += new
        result |= new
    return result


def _shared_places(use: _Use) -> Objects:
    """Return the places in which copying an object instead of sharing it would be observable."""
    scalars = SCALAR if KEY in use.filled else use.stored - use.filled - use.changed - {KEY}
    links = [link for link in use.links if scalars.isdisjoint(link)]
    saved = (use.changed | use.inspected) - use.filled - scalars - {PART}  # by other code
    links += [(key, other) for key in saved & use.changed for other in saved - {key}]
    places, groups = SCALAR.union(*links), _Groups()
    if KEY in (named := places | use.changed | use.inspected):
        links += [(KEY, key) for key in named - scalars - {PART}]
    for link in links:
        groups.join(*link)
    roots = {*map(groups.find, places)} & {*map(groups.find, use.changed)}
    roots &= {*map(groups.find, use.inspected)}
    return frozenset(place for place in named if groups.find(place) in roots)


def sharing_nodes(entries: Collection[Entry], inexact: Mapping[str, Difference]) -> set[str]:
    """Return the nodes whose messages may have objects that another node has kept."""
    unproven = {id for id, each in inexact.items() if each not in _WITHOUT_SHARING}
    if not unproven:
        return set()
    return {
        str(entry["id"])
        for group in Analysis().connected(entries).values()
        if any(each["id"] in unproven for each in group) and any(map(may_keep_objects, group))
        for entry in group
    }


def may_keep_objects(entry: Entry) -> bool:
    """Return whether a node may keep an object after it has sent it."""
    if _is_javascript(entry):
        return bool(entry.get("initialize") or _MAY_KEEP.search(str(entry.get("func"))))
    return entry["type"] in _INTERPRETERS and bool(_use_of_core_node(entry).links)


def sets_nested_property(entry: Entry) -> bool:
    """Return whether a core node may write below the top level of a message or context."""
    texts = list(texts_in(entry)) if entry["type"] in _INTERPRETERS - {"rbe", "switch"} else []
    fields = _TARGETS | {"to"} if ("t", "move") in texts else _TARGETS
    return any(field in fields and re.search(r"[.\[$]", text) for field, text in texts)


def restart_losses(entry: Entry, *, is_emulated: bool = False) -> Iterator[tuple[str, str]]:
    """Yield what a restart cannot restore of a function's context values, and what to do.

    A function *is emulated* if it runs on the Python engine despite a difference. That engine does
    not examine the values that it saves.
    """
    source = "\n".join(str(entry.get(code) or "") for code in _CODES if _is_javascript(entry))
    source = re.sub(r"""\[['"](\w+)['"]\]""", r".\1", source)
    for alias, scope in _NAMES_SCOPE.findall(source):
        source = re.sub(rf"(?<![\w$.]){alias}(?=[.[])", scope, source)
    names = list(map("".join, _SETS_PROPERTY.findall(source)))
    if not re.search(r"\b(?:class|function)\b|[{,]\s*(?:[gs]et )?\w+\([^()]*\)\s*{", source):
        names += re.findall(r"\b(this\.\w+)\s*(?:[-+|?]*=(?!=)|\+\+|--)", source)  # the sandbox
    names += re.findall(r"\b(globalThis\.\w+)\s*(?:[-+|?]*=(?!=)|\+\+|--)", str(entry.get("func")))
    declared = re.findall(r"(?:\b(?:let|var)\s|[,(])\s*(\w+)\s*[=,;]", source)
    names += set(_CREATES_GLOBAL.findall(source)).difference(declared)
    if names := sorted(set(names)):
        yield f"A restart does not restore {', '.join(names)}", "Use get() and set() instead."
    handles = re.findall(r"""(\w+)['"`],\s*setTimeout""", source)
    names = sorted(set(_USES_KEY.findall(source)).difference(handles))
    if names and is_emulated:
        text = f"A restart restores at most the data of these keys: {', '.join(names)}"
        yield text, "Set links between them, and properties of dates or buffers, in On Start."


class _Groups:
    """Disjoint sets of names."""

    def __init__(self) -> None:
        self._parents: dict[str, str] = {}

    def find(self, name: str) -> str:
        while (parent := self._parents.get(name, name)) != name:
            self._parents[name] = self._parents.get(parent, parent)
            name = parent
        return name

    def join(self, *names: str) -> None:
        for name in names[1:]:
            self._parents[self.find(name)] = self.find(names[0])


def _links_of(tab: Collection[Entry]) -> set[str]:
    """Return the IDs, or ``global``, through which a tab may be connected to others."""
    result = {to for entry in tab for _, to in wires_of(entry)} - {entry["id"] for entry in tab}
    for entry in tab:
        if (kind := str(entry["type"])).startswith(("link ", "subflow:")):
            links = entry.get("links")
            others = links if isinstance(links, list) else [kind.removeprefix("subflow:")]
            result.update(map(str, (entry["id"], *others)))
        elif "z" in entry and uses_global(entry, in_subflow=False):
            result.add("global")
    return result


def _is_javascript(entry: Entry) -> bool:
    return entry["type"] == "function" and entry.get("language") != "python"


def _uses(entry: Entry) -> Iterator[_Use | Difference]:
    if entry["type"] in _INTERPRETERS:
        yield _use_of_core_node(entry)
    elif _is_javascript(entry):
        if entry.get("libs"):
            yield Difference("imports a module", "its objects reach other nodes as copies")
        yield from (_use_of_code(str(entry[code])) for code in _CODES if entry.get(code))


def _use_of_core_node(entry: Entry) -> _Use:
    kind, texts = entry["type"], list(texts_in(entry))
    changes = sets_nested_property(entry) or kind in ("batch", "join", "sort", "split")
    keys = SCALAR
    if mentions := [text for _, text in texts if _NAMES_CONTEXT.search(text)]:
        words = {word for _, text in texts for word in re.findall(r"\w+", text)}
        paths = [text for field, text in texts if field not in ("template", "from")]
        is_computed = any("$" in text or "[msg" in text for text in mentions + paths)
        keys = frozenset(KEY + word for word in ([""] if is_computed else words))
    is_reader = kind in ("inject", "switch") or entry.get("fieldType") == "msg"
    return _Use(
        links=frozenset((PART, key) for key in keys if kind != "switch"),
        changed=frozenset({PART} if changes else ()),
        inspected=keys,
        filled=SCALAR if is_reader else keys,
    )


@lru_cache(4096)
def _use_of_code(source: str) -> _Use | Difference:
    try:
        code = Effects(source)
    except RecursionError:
        return Difference("uses deeply nested code", _EMULATED)
    except UnprovenError as error:
        effect = _NO_SANDBOX if error.word == "this" else _EMULATED
        return Difference(f"uses {error}", effect, isinstance(error, UnknownSyntaxError))
    stored = frozenset(name for name in code.contents if name.startswith(KEY))
    sent = code.reachable(code.sent | {MESSAGE})
    keys = stored | {name for name in sent | code.reachable(stored) if name.startswith(KEY)}
    places = {key: code.reachable(frozenset({key})) for key in keys}
    in_contexts = SCALAR.union(*places.values())
    kinds = {name.partition(" ")[0] for name in (sent | in_contexts) - keys}
    typed = _TYPED - {"match"} if "(?<" in source else _TYPED  # named groups have no prototype
    if others := sorted(kinds - _PLAIN - typed):
        cause = f"may send or store an object of the type {others[0]}"
        return Difference(cause, "other nodes get a copy, or only its data")
    messages = _sent_messages(code)
    changed = code.changed | messages  # any node may change a message itself
    if _captures_objects(code, in_contexts, changed):
        return _CAPTURED
    if PART in code.rewritten:  # even the clones of a message share the memory of its buffers
        return _SHARED
    for a, b in combinations(sorted(places), 2):
        if any(" " in name for name in places[a] & places[b]):
            return _sharing_of(frozenset({a, b}))  # an object stored twice outlasts this code
    changed |= {PART} if changed & in_contexts & sent & (messages | {MESSAGE}) else SCALAR
    places[PART] = sent
    return _Use(
        links=frozenset((a, b) for a, b in combinations(places, 2) if places[a] & places[b]),
        changed=frozenset(name for name in changed if name == PART or name.startswith(KEY)),
        inspected=frozenset(name for name in code.inspected | sent if name.startswith(KEY)),
        stored=stored,
        filled=frozenset(key for key in stored if code.contents[key] - {key}),
        typed=_TYPED & kinds,
        uncloned=code.uncloned,
    )


def _sent_messages(code: Effects) -> Objects:
    """Return the objects that code sends, and the messages inside the arrays among them."""
    messages = code.sent
    for _ in range(2):  # the arrays of outputs, and of an output's messages
        messages |= code.members(frozenset(m for m in messages if m.startswith(("array", "copy"))))
    return messages


def _captures_objects(code: Effects, in_contexts: Objects, changed: Objects) -> bool:
    """Return whether code may still use an object after it has stored or sent it."""
    held = code.reachable(code.timed | code.awaited)
    is_stored = held & in_contexts or any(name.startswith(KEY) for name in held)
    is_changed = code.reachable(code.uncloned) & (changed | held)
    return bool(
        is_stored or is_changed or code.reachable(code.timed) & code.reachable(code.returned)
    )
