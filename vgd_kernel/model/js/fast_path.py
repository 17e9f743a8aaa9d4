"""Finds the function nodes for which the Python engine may not give Node-RED's result.

The engine copies values between V8 and Python. A copy is exact for data of any type, but it has
neither the identity nor the behavior of the original. Both need certain syntax, so the source shows
where they can matter. The analysis errs toward a difference, which costs only speed: names that
occur in one statement, other than as operands, count as the same object.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import NamedTuple

from vgd_kernel.model.distribution.shared_state import Entry, texts_in, uses_global
from vgd_kernel.model.js.sidecar import FALLBACK_MODULES, ISOLATE_MODULES


class Difference(NamedTuple):
    """What a function does, and what the Python engine would make of it."""

    cause: str
    effect: str


SHARED = Difference(
    "may share an object or buffer, such as between a context and a message",
    "a change to one of them may not reach the other",
)
_BEHAVIOR = Difference(
    "defines a class, an accessor or other behavior of an object",
    "other nodes get a copy without that behavior",
)
_FOREIGN = Difference(
    "may send an object of a module's class", "other nodes get a copy without its behavior"
)
_UNTYPED = Difference(
    "imports a module and may store a Map, Set or typed array", "the stored copy lacks that type"
)
_CLASS_TEST = Difference(
    "tests the class of a value and uses a context", "a restored value fails that test"
)
CAPTURED = Difference(
    "may use a message later after sending it", "it misses the changes of later nodes"
)
_PROPERTY = Difference(
    "sets a property of context.global or context.flow", "a deploy may delete that property"
)
_SANDBOX = Difference("uses `this` or its global object", "that object lacks msg, node and env")


class _Use(NamedTuple):
    """What nodes may do with objects. An empty key stands for any.

    Attributes:
        reads: The context keys whose values they look into.
        shares: The keys whose objects are also in messages.
        changes: They change objects in place, or depend on which object is which.
        handles: The keys under which they store a timer, a function, or a Map, Set or typed array.
        timed: The keys whose values a timeout may change.
    """

    reads: frozenset[str] = frozenset()
    shares: frozenset[str] = frozenset()
    changes: bool = False
    handles: frozenset[str] = frozenset()
    timed: frozenset[str] = frozenset()

    def joined(self, other: _Use) -> _Use:
        changes = self.changes or other.changes
        return _Use(self.reads | other.reads, self.shares | other.shares, changes)

    def shows_copies(self, total: _Use) -> bool:
        """Return whether it uses a key under which the connected nodes could notice a copy."""
        keys = _common(total.reads, total.shares)
        return total.changes and bool(_common(keys, self.reads | self.shares))


def _common(one: frozenset[str], other: frozenset[str]) -> frozenset[str]:
    return frozenset(key for key in one | other if {key, ""} & one and {key, ""} & other)


_Modules = tuple[tuple[str, str], ...]
_ON_START = "\n;/* On Start */\n"
_ANY = frozenset({""})
_LITERAL = re.compile(
    r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`"""
    r"|(?:(?<=[(,=:!&|?+])|(?<=return))\s*/(?![/*])(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n\[])+/\w*",
    re.DOTALL,
)
_HAS_BEHAVIOR = re.compile(
    r"(?<![\w$.])(?:class\b(?!\s*:)|[gs]et\s+[\w$\[\"]|(?:Proxy|Reflect|Symbol)\b)|\btoJSON\b(?!\(\)"
    r"(?!\s*\{))|(?<!\.)\b(?:toString|valueOf)\s*[(:]|\.(?:toString|valueOf)\s*=(?!=)|\b__proto__\b"
    r"|\.prototype\b(?!\.\w+\.(?:call|apply))|\b__define[GS]etter__"
    r"|\bObject\s*\.\s*(?:create|defineP|freeze|seal|preventExtensions|setPrototypeOf)"
)
_SEES_SANDBOX = re.compile(r"(?<![\w$.])(?:this|globalThis|eval|Function|__node__|__msgid__)\b")
_SCOPE = r"(?<![\w$.])(?:context\s*\.\s*)?(?:context|flow|global)\b"
_READ = r"\$read_\w*+"
_CONSTANT = r"""(?:-?\d[\w.]*|""|(?:null|undefined|true|false)\b)"""
_NAME = r"(?<![\w$])(?<![^.]\.)[A-Za-z_$][\w$]*+"
_MEMBER = r"(?:\??\.[\w$]++|\[[^\[\]]*\])"
_ASSIGNS = r"\s*(?:(?:[-+*/%&|^?<>]{2,3}|[-+*/%&|^])?=(?![=>])|\+\+|--)"
_COLLECTION = r"\bnew\s+(?:Map|Set|\w+Array)\b"
_CHANGES = re.compile(
    rf"(?:(?<!\bmsg)(?<!\.)\.[\w$]+|(?<!\bmsg)\[[^\[\]]*\]|\]\]){_ASSIGNS}"
    rf"|(?:\bdelete\b|\+\+|--)\s*(?!msg{_MEMBER}(?![.\[]))[\w$]+[.\[]"
    r"|\.(?:push|pop|shift|unshift|splice|sort|reverse|fill|copy\w*|add|delete|clear|assign|is"
    r"|(?:set|write|swap)\w*)\s*\(|" + _COLLECTION + r"|\$store_\w*\([^;\n]*\bmsg\b(?![.\[])"
    # a stored object that becomes the message is changed by almost any node
    rf"|\breturn[\s\[]+{_READ}(?![.\[])"
    rf"|\b(\w+)\s*=\s*{_READ}(?![.\[])[\s\S]*\breturn[\s\[]+\1\b(?![.\[])"
)
_COMPARES = re.compile(rf"(?<![\s\d\"=!])\s*[=!]==?(?!=|\s*{_CONSTANT})")
_MAKES_SCALAR = re.compile(
    r"\b(?:Math\.\w+|Number|String|Boolean|parse(?:Int|Float)|isNaN|JSON\.stringify|Object\.keys"
    r"|Array\.isArray|node\.(?:log|warn|status)|RED\.util\.cloneMessage)\([^()]*\)"
    rf"|{_NAME}{_MEMBER}*\.(?:length|size)\b"
)
_STATEMENT_END = re.compile(
    r";|(?:(?<=\))|(?<==>)|(?<=else)|(?<=try))\s*\{|(?<=[\w$)\]}\"])[ \t]*\n(?!\s*[.?:&|,=+])"
)
_NO_OBJECT = re.compile(
    r"const|let|var|if|else|for|of|in|while|new|await|async|typeof|try|catch|true|false|null"
    r"|undefined|Object|Array|Date|Math|JSON|Buffer|Map|Set"
)
_RUNS_LATER = re.compile(r"\bset(?:Timeout|Interval)\b")
_CALLS_BACK = r"\bset(?:Timeout|Interval)|\.(?:then|on|once)"
_STORES_FUNCTION = re.compile(r"\$store_(\w*)\(\s*(?:async|function|(?:\w+|\([^()]*\))\s*=>)")
_SETS_PROPERTY = re.compile(rf"({_SCOPE}{_MEMBER})(?:{_MEMBER})*{_ASSIGNS}|assign\(({_SCOPE}),")
_BYTES = frozenset({"#bytes"})
"""A key that stands for the memory behind buffers and typed arrays."""

_MAKES_VIEW = re.compile(r"\.(?:subarray|buffer)\b|\bArrayBuffer\b")
_SENDS_SLICE = re.compile(rf"(?:\bmsg{_MEMBER}+\s*=|\$store_|\w:)[^;\n]*\.slice\([^()]*\)(?!\.)")
_WRITES_BYTES = re.compile(rf"\.(?:swap\d+|write\w*|fill|copy)\(|\[\s*(?:\d+|i)\s*\]{_ASSIGNS}")
_WAITS = re.compile(r"\b(?:setTimeout|setInterval|await)\b")
_SENDS_ORIGINAL = re.compile(r"\breturn[ \t]+(?!null\b)[\w\[{]|,\s*false\s*\)")
_WAITS_AFTER_SENDING = re.compile(r"\.send\s*\([^;\n]*,\s*false\s*\).*\bawait\b", re.DOTALL)
_SENDS = frozenset({"return", "node", "function", "arguments"})


def differences(entries: Iterable[Entry]) -> dict[str, Difference]:
    """Return the difference of each JavaScript function that has one, by ID.

    >>> list(differences([{"id": "f", "type": "function", "func": "flow.get('a').push(msg.a)"}]))
    ['f']
    >>> differences([{"id": "f", "type": "function", "func": "msg.a = flow.get('a')"}])
    {}
    """
    enabled = [entry for entry in entries if not entry.get("d")]
    functions = {str(e["id"]): (e, *_analyze(*_code(e))) for e in enabled if _is_javascript(e)}
    result = {id: difference for id, (_, _, difference) in functions.items() if difference}
    if not any(any(use) for _, use, _ in functions.values()):
        return result
    uses = [(entry, use) for entry, use, _ in functions.values()]
    uses += [(entry, _use_of_core_node(entry)) for entry in enabled if entry["type"] in _CORE]
    if not any(use.shares or use.handles for _, use in uses):
        return result
    tabs, totals, loaded = _connected_tabs(enabled), dict[str, _Use](), dict[str, frozenset[str]]()
    for entry, use in uses:
        group = tabs.find(str(entry.get("z")))
        totals[group] = use.joined(totals.get(group, use))
        if entry["type"] in _CORE:
            loaded[group] = use.shares.union(use.reads, loaded.get(group, ()))
    for id, (entry, use, _) in functions.items():
        total = totals[group := tabs.find(str(entry.get("z")))]
        loses_handle = _common(use.handles, loaded.get(group, frozenset()))
        if loses_handle or use.shows_copies(total) or (use.changes and total.shows_copies(total)):
            result.setdefault(id, SHARED)
    return result


def restart_losses(entry: Entry) -> Iterator[tuple[str, str]]:
    """Yield what a restart cannot restore of a function's context values, and what to do."""
    if not _is_javascript(entry):
        return
    source, modules = _code(entry)
    if names := sorted(_properties(source)):
        yield f"A restart does not restore {', '.join(names)}", "Use get() and set() instead."
    code = _simplified(source)
    flags = re.findall(r"\$store_(\w+)\(\s*(?:true|1)\b", code) if _WAITS.search(code) else ()
    if names := sorted(_analyze(source, modules)[0].timed.union(flags) - _ANY):
        text = f"A restart ends timers, but restores the values that they use: {', '.join(names)}"
        yield text, "If that is a lock, reset it in On Start."


def _properties(source: str) -> set[str]:
    """Return the properties that code sets directly on a context object."""
    code = re.sub(r"""\[['"](\w+)['"]\]""", r".\1", source)
    return set(map("".join, _SETS_PROPERTY.findall(_LITERAL.sub(_blank, code))))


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

    def has(self, one: str, other: str) -> bool:
        return self.find(one) == self.find(other)


def _connected_tabs(entries: Iterable[Entry]) -> _Groups:
    """Group the tabs and subflows between which messages or context values pass."""
    tabs = _Groups()
    for entry in entries:
        kind, tab = str(entry["type"]), str(entry.get("z"))
        if kind.startswith(("link ", "subflow:")):
            links = entry.get("links")
            others = links if isinstance(links, list) else [kind.removeprefix("subflow:")]
            tabs.join(tab, str(entry["id"]), *map(str, others))
        elif "z" in entry and uses_global(entry, in_subflow=False):
            tabs.join("global", tab)
    return tabs


_CORE = frozenset({
    "change", "html", "inject", "json", "range", "sort", "split", "switch", "template", "trigger",
    "xml", "yaml",
})  # fmt: skip


def _use_of_core_node(entry: Entry) -> _Use:
    texts, is_test = list(texts_in(entry)), entry["type"] in ("switch", "template")
    words = frozenset(word for _, text in texts for word in re.findall(r"\w+", text))
    use = _Use(changes=entry["type"] == "sort")
    for field, text in texts:
        if text in ("flow", "global") or re.search(
            r"\$(flow|global)Context|\{ *(flow|global)", text
        ):
            keys = _ANY if "$" in text else words
            use = use.joined(
                _Use(use.reads if field == "pt" else keys, use.shares if is_test else keys)
            )
        elif field in ("p", "property", "outproperty", "field") and re.search(r"[.\[]", text):
            use = use._replace(changes=use.changes or entry["type"] != "switch")
    return use


def _is_javascript(entry: Entry) -> bool:
    return entry["type"] == "function" and entry.get("language") != "python"


def _code(entry: Entry) -> tuple[str, _Modules]:
    """Return all code of a function, and the variable and name of each module that it loads."""
    libs = entry.get("libs")
    modules = tuple(
        (str(lib.get("var")), module)
        for lib in (libs if isinstance(libs, list) else ())
        if isinstance(lib, dict)
        and (module := str(lib.get("module")).removeprefix("node:")) not in ISOLATE_MODULES
    )
    body, start, stop = (entry.get(key) or "" for key in ("func", "initialize", "finalize"))
    return f"{body}\n;{stop}{_ON_START}{start}\n", modules


@lru_cache(4096)
def _analyze(source: str, modules: _Modules) -> tuple[_Use, Difference | None]:
    code = _simplified(source)
    values = re.sub(rf"(?:\|\||\?\?)\s*{_CONSTANT}", "", code)
    values = re.sub(rf"(?<![\w$)\]])\(\s*({_READ})\s*\)", r"\1", values)
    for counter in set(re.findall(rf"({_NAME})\s*(?:\+\+|--|[-+]=)", values)):
        number = rf"(?<![\w$.]){re.escape(counter)}\b(?:\s*=\s*{_READ}(?![.\[]))?"
        values = re.sub(number, "0", values)
    values = _without_operands(values, _NAME)
    objects = _MAKES_SCALAR.sub("0", _MAKES_SCALAR.sub("0", values))
    objects = _without_operands(objects, f"{_NAME}{_MEMBER}*+")
    names = _Groups()
    for statement in _STATEMENT_END.split(objects):
        names.join(*_objects_in(statement))
    rest = re.sub(rf"(?<![\w$.])[\w$]+\s*=\s*{_READ}\s*(?=[;\n])", "", values)
    used = set(map(names.find, _objects_in(rest)))
    accesses = re.findall(r"(\$(read|store)_(\w*))", values)
    accesses += [(name, "read", f"#{name}") for name in _global_variables(source, code)]
    gets = [(name, key) for name, verb, key in accesses if verb == "read"]
    reads = frozenset(key for name, key in gets if names.find(name) in used)
    aliases = frozenset(
        key for name, _, key in accesses for n, _, k in accesses if k != key and names.has(name, n)
    )
    shares = aliases | {key for name, _, key in accesses if names.has(name, "msg")}
    timers = set(map(names.find, _RUNS_LATER.findall(code)))
    handles = {key for name, _, key in accesses if names.find(name) in timers}
    shares |= _BYTES if _MAKES_VIEW.search(code) or _SENDS_SLICE.search(code) else set()
    reads |= _BYTES if _WRITES_BYTES.search(code) else set()
    handles |= {
        key for _, verb, key in accesses if verb == "store" and re.search(_COLLECTION, code)
    }
    use = _Use(reads, shares, bool(_CHANGES.search(code) or (reads and _COMPARES.search(objects))))
    if use.changes and _RUNS_LATER.search(code) and _SENDS_ORIGINAL.search(code):
        use = _Use(_ANY, _ANY, changes=True)  # its closure acts as a context
    in_timeouts = set(map(names.find, _in_callbacks(code, r"\bsetTimeout")))
    timed = frozenset(key for name, _, key in accesses if names.find(name) in in_timeouts)
    use = use._replace(handles=frozenset({*handles, *_STORES_FUNCTION.findall(code)}), timed=timed)
    if _HAS_BEHAVIOR.search(code):
        return use, _BEHAVIOR
    if _SEES_SANDBOX.search(code):
        return use, _SANDBOX
    if any(re.match(r"context\.(?:global|flow)\b", name) for name in _properties(source)):
        return use, _PROPERTY
    later = _in_callbacks(code) if _SENDS_ORIGINAL.search(code) else ()
    if any(names.has(name, "msg") for name in later) or _WAITS_AFTER_SENDING.search(code):
        return use, CAPTURED
    if gets and re.search(r"\binstanceof\s+(?!Date\b|Buffer\b)", code):
        return use, _CLASS_TEST
    if modules and "$store" in code and re.search(_COLLECTION, code):
        return use, _UNTYPED
    packages = [name for name, module in modules if module not in FALLBACK_MODULES]
    is_foreign = any(names.has(name, "msg") for name in (*packages, "URL", "URLSearchParams"))
    return use, _FOREIGN if is_foreign else None


def _global_variables(source: str, code: str) -> set[str]:
    """Return the undeclared variables that On Start sets, or that the code sets only once."""
    on_start = _simplified(source.partition(_ON_START)[2])
    names = {*re.findall(rf"({_NAME})\s*=(?![=>])", on_start), *re.findall(r"typeof\W+(\w+)", code)}
    assigned = set(re.findall(rf"({_NAME})\s*=(?![=>])", code))
    return names & assigned - {"msg", *re.findall(r"\b(?:const|let|var)\s+(\w+)", code)}


def _in_callbacks(code: str, callee: str = _CALLS_BACK) -> Iterator[str]:
    """Yield the variables in the arguments of timers, promises and event listeners."""
    for call in re.finditer(rf"(?:{callee})\s*\(", code):
        depth = 1
        for word in re.findall(rf"[()]|{_NAME}", code[call.end() :]):
            depth += (word == "(") - (word == ")")
            if not depth:
                break
            if word not in _SENDS:
                yield word


def _simplified(source: str) -> str:
    """Return code without literals, in which context calls are ``$read_KEY`` and ``$store_KEY``."""
    key = r"""\s*\(\s*(['"`])(\w+)([.\[][^'"`]*)?\1\s*"""
    get, put = rf"{_SCOPE}\s*\.\s*get", rf"{_SCOPE}\s*\.\s*set"
    store = r"""(?:,\s*['"]\w+['"]\s*)?"""
    code = re.sub(rf"{get}{key}{store}\)", lambda m: f"$read_{m[2]}{'.part' * bool(m[3])}", source)
    code = re.sub(f"{put}{key},", lambda m: f"$store_{m[2]}{'.set' * bool(m[3])}(", code)
    code = re.sub(put, "$store_.set", _LITERAL.sub(_blank, code))
    code = re.sub(rf"{_SCOPE}\s*\.\s*keys\s*\(\)", "0", code)
    return re.sub(rf"{get}\s*\([^()]*\)|{_SCOPE}", "$read_.part", code)


def _blank(literal: re.Match[str]) -> str:
    """Return a placeholder for a comment or literal, with the expressions of a template."""
    text = literal[0]
    if text.startswith(("//", "/*")):
        return " "
    parts = re.findall(r"\$\{([^{}]*)\}", text) if text[0] == "`" else ()
    return '""' + "".join(f"+({_LITERAL.sub(_blank, part)})" for part in parts)


def _without_operands(code: str, value: str) -> str:
    """Replace the values that are only calculated with, tested or compared with a constant."""
    after = rf"\s*(?:[-+*/%<>]|\?(?![.?])|&&|[=!]==?\s*{_CONSTANT})"
    before = r"[-+*/%<!]|(?<!=)>|[-+*/<>]=|\btypeof\b"
    code = re.sub(rf"(?!return\b){value}(?={after})", "0", code)
    code = re.sub(rf"({before})\s*{value}(?![(.\[])", r"\1 0", code)
    return re.sub(rf"(\+|\bif)\s*\(\s*{value}\s*\)", r"\1(0)", code)


def _objects_in(statement: str) -> Iterator[str]:
    for name in re.findall(_NAME, re.sub(r"(?<=[{,])\s*[\w$]+\s*:", "", statement)):
        if not _NO_OBJECT.fullmatch(name):
            yield "msg" if name in _SENDS else name
