"""Static analysis of JavaScript: the context, environment and message properties it uses.

It also finds undeclared variables and calls of ``node.done()``.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from vgd_kernel.model import UNDEFINED, Context
from vgd_kernel.model.context import Scope
from vgd_kernel.model.message import COPY_ID
from vgd_kernel.toolkit.runtime.platform_context import platform

_TEXT = re.compile(r"""(['"`])([$\w.]{1,64})\1""")
_ENV_OF_TEXT = re.compile(r"""\benv\s*\.\s*get\s*\(\s*(['"`])[$\w.]{1,64}\1\s*\)""")
_PARENTS = re.compile(r"""((?:\$parent\.)+)(?:([\w$]+)(?:[.\[]|['"`]\s*[,)\]]))?""")
_SCOPES: dict[Scope, str] = {"node": r"\bcontext", "flow": r"\bflow", "global": r"\bglobal"}
_KEY = r"""(['"`])([\w$]+)(?:[.\[]|\1\s*[,)])"""
_ASSIGNED = re.compile(r"(?<![\w$.])([A-Za-z_$][\w$]*)\s*(?:[-+*/%&|^?]{0,3}=(?![=>])|\+\+|--)")
_DECLARED = re.compile(r"\b(?:const|let|var)\s+([\w$]+)")
RESERVED_WORDS = frozenset(
    """
    arguments await break case catch class const continue debugger default delete do else enum
    eval export extends false finally for function if implements import in instanceof
    interface let msg new node null package private protected public return static super
    switch this throw true try typeof undefined var void while with yield __libs
    """.split()  # noqa: SIM905 - easier to read
)
"""Names that user variables cannot have."""

_COMMENTS = re.compile(
    r"""(\\.|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`)|//[^\n]*|/\*.*?\*/""",
    re.DOTALL,
)
"""Matches comments, and the strings and escapes in which two slashes do not start one."""

_MSG = re.compile(r"(?<![\w$])msg(?![\w$])")
_NAME = re.compile(r"""\s*(?:\??\.\s*([A-Za-z_$][\w$]*)|(?:\?\.)?\[\s*(['"])([\w $-]+)\2\s*\])""")
_CALLED = re.compile(r"\s*(?:\(|`|\?\.\s*\()")
_RETURNED = re.compile(r"[ \t]*(?:;|\}|\Z|\n\s*(?:\}|\Z))")
_RETURN = re.compile(r"(?<![\w$.])return[ \t]+\Z")
_ITEM = r"\s*(?:msg|null|undefined)?\s*"
_LISTED = re.compile(rf"(?<![\w$.])return\s*\[(?:{_ITEM},)*\s*\Z")
_LIST_ENDS = re.compile(rf"\s*(?:,{_ITEM})*\][ \t]*(?:;|\}}|\Z|\n\s*(?:\}}|\Z))")
_READ = re.compile(r"\s*(?:[;?*%<>&|^:.\[]|/(?![/*])|\+(?!\+)|-(?!-)|[=!]==?|\Z)")
_CLOSED = re.compile(r"\s*\)")
_ASSIGNS = re.compile(r"\s*(?:\*\*|<<|>>>?|&&|\|\||\?\?|[*/%&|^+-])=(?!=)|\s*=(?![=>])")
_SET = re.compile(r"\s*=(?![=>])")
_SET_BEFORE = ("(", "[", ",", ":", "{")
"""After these, an assignment may be a destructuring default, which reads the property."""

_BEFORE_WRITE = re.compile(r"(?:\+\+|--|\bdelete|\bfor\s*\(|\bawait\s*\()\s*\Z")
_HIDDEN = re.compile(
    r"\\u|(?<![\w$])(?:eval|arguments|with|debugger|Function)(?![\w$])|\bdone\s*\(\s*[^\s)]"
)
"""Indirect access to the entire message. `node.done(error)` passes it to catch nodes."""

_FUNCTIONS = re.compile(
    r"""\bfunction\b|\bclass\b|=>\s*(?:[{/]|\Z)|(?!\b(?:if|for|while|switch|catch)\b)"""
    r"""(?<![\w$])(?:[\w$]+|[\]'"])\s*\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)\s*\{"""
)
_NODE = re.compile(r"(?<![\w$])node(?![\w$])(?!\s*\.)|(?<![\w$])send(?![\w$])")
_OTHER_RETURN = re.compile(
    r"\breturn\b(?!\s*(?:;|\}|\Z|(?:msg|null|undefined)[ \t]*[;}\n]|null\Z|msg\Z))"
)
_LATE = re.compile(r"(?:=>|\bfunction\b).*\bdone\s*\(", re.DOTALL)
"""``node.done()`` in a callback, which may run after the rest of the message is released."""

_INHERITED = frozenset({"__proto__", "constructor", "prototype"})


class Needs:
    """The context and environment values that a function's code may read.

    Attributes:
        env: Names of environment variables.
        env_known: Whether ``env`` lists every variable that exists.
        lists_keys: Whether it may call ``keys`` of a context.
        scopes: The keys by scope. None means all keys.
        stores: The named context stores, with the default first.
        in_subflow: Whether ``$parent.`` refers to another flow rather than the global context.
    """

    def __init__(self, source: str, ctx: Context) -> None:
        """Analyze source code that has no comments."""
        asks = len(re.findall(r"\benv\b", source))
        self.env = {match[2] for match in _TEXT.finditer(source)} if asks else set()
        self.env_known = asks > len(_ENV_OF_TEXT.findall(source))
        if self.env_known:
            self.env |= set(platform(ctx).env_names())
        self.scopes: dict[Scope, set[str] | None] = {}
        for scope, name in _SCOPES.items():
            uses = len(re.findall(rf"{name}\b", source))
            if not uses:
                continue
            quoted = re.findall(rf"{name}\s*\.\s*[gs]et\s*\(\s*{_KEY}", source)
            named = {groups[1] for groups in quoted}
            self.scopes[scope] = named if len(quoted) == uses else None
        if re.search(r"\bcontext\s*\[|\beval\b", source):  # it may compute the name of a scope
            self.scopes = dict.fromkeys(_SCOPES)
        self.lists_keys = bool(re.search(r"(?<!\bObject\.)\bkeys\s*\(", source))
        self.stores = tuple(ctx.context("global").stores)
        self.in_subflow = ctx.env("NR_SUBFLOW_ID") is not UNDEFINED
        self._above: set[tuple[str, str]] = set(_PARENTS.findall(source))
        if self._above and not self.in_subflow:
            known = self.scopes.setdefault("global", set())
            if known is not None:
                known |= {key for _, key in self._above if key}

    def reads(self, keys: Iterable[tuple[Scope, str]]) -> bool:
        """Return whether the code may read one of some values, each named by scope and key."""
        scopes = self.scopes
        return any(scope in scopes and key in (scopes[scope] or (key,)) for scope, key in keys)

    def seed(self, ctx: Context) -> dict[str, Any]:
        """Return the defaults for unset keys of the global context."""
        if "global" not in self.scopes:
            return {}
        keys = self.scopes["global"]
        defaults = ctx.context("global").seed
        return {key: value for key, value in defaults.items() if keys is None or key in keys}

    def places(self) -> Iterator[tuple[Scope, int, set[str] | None]]:
        """Yield each scope that the code uses, its number of ``$parent`` levels, and its keys."""
        for scope, keys in self.scopes.items():
            yield scope, 0, keys
        levels = [(parents.count("."), key) for parents, key in self._above]
        if not levels and self.scopes.get("flow", ()) is None:  # a computed key may write there
            yield "flow", 1, set()
        if levels and "flow" in self.scopes:
            for level in range(1, max(levels)[0] + 1):
                above = {key for depth, key in levels if depth == level}
                yield "flow", level, None if "" in above else above


def without_comments(source: str) -> str:
    """Return code without its comments.

    >>> without_comments("const url = 'http://' + host; // why")
    "const url = 'http://' + host; "
    """
    return _COMMENTS.sub(lambda match: match[1] or "", source)


def undeclared_names(source: str) -> set[str]:
    """Return the names that code (given without comments) sets, and does not seem to declare."""
    return set(names_without_declaration(source, set())) - set(_DECLARED.findall(source))


def calls_done(source: str) -> bool:
    """Return whether the code calls `node.done()` itself.

    As in Node-RED, the text `node.done()` must occur, and some call must be outside comments.
    """
    plain = re.search(r"node\.done\s*\(\s*\)", source)
    return plain is not None and bool(re.search(r"\bnode\.done\s*\(", without_comments(source)))


def names_without_declaration(source: str, libraries: set[str]) -> list[str]:
    """Return the names that code (without comments) may assign without declaring.

    In Node-RED, each function node has separate globals. Here each such name becomes a variable
    that the node's scripts share. A false positive only means that reading the name does not throw
    a ReferenceError. Properties set through ``globalThis.name`` are visible to all nodes.
    """
    assigned = set(_ASSIGNED.findall(source))
    return sorted(assigned - libraries - RESERVED_WORDS)


# Only the properties of ``msg`` that a function body can access are sent to the isolate.
#
# The rest of the message stays in Python, and the body's changes are merged into it. This is safe
# only if the body cannot notice that properties are missing, so `use_of_msg` returns None (send
# everything) unless each occurrence of the word ``msg``, even in comments and strings, is one of:
#
# - ``msg.NAME`` or ``msg["NAME"]``, not called (a method would get the message as ``this``)
# - ``return msg`` or ``return [msg, null]`` ending a statement, in code with no inner functions
#
# This needs no parser: a match in a string or comment only causes one more property to be sent.


@dataclass(frozen=True, slots=True)
class MessageUse:
    """The message properties that a function body may access.

    Attributes:
        names: Properties that it may read. It may also mutate their values in place.
        written: Properties that it may assign or delete.
        deletes: Whether it may delete any property.
        request: The properties of ``msg.req`` that it accesses. None means all.
    """

    names: frozenset[str]
    written: frozenset[str]
    deletes: bool
    request: frozenset[str] | None = frozenset()

    def as_json(self) -> dict[str, Any]:
        return {
            "names": sorted(self.names),
            "written": sorted(self.written),
            "deletes": self.deletes,
            "narrow": self.request is not None,
        }

    def joined(self, other: MessageUse) -> MessageUse:
        """Return the combined use of two chained functions."""
        narrow = self.request is not None and other.request is not None
        return MessageUse(
            self.names | other.names,
            self.written | other.written,
            deletes=self.deletes or other.deletes,
            request=(self.request or frozenset()) | (other.request or frozenset())
            if narrow
            else None,
        )


@lru_cache(4096)
def use_of_msg(source: str) -> MessageUse | None:
    """Return how a function body uses ``msg``, or None if that cannot be determined."""
    if _HIDDEN.search(source) or _LATE.search(source):
        return None
    names: set[str] = set()
    written: set[str] = set()
    request: set[str] | None = set()
    returned = False
    for place in _MSG.finditer(source):
        before = source[max(0, place.start() - 80) : place.start()]
        if before.endswith(".") and not before.endswith(".."):
            continue  # a property of something else
        access = _NAME.match(source, place.end())
        if access is None:
            alone = _RETURN.search(before) and _RETURNED.match(source, place.end())
            listed = _LISTED.search(before) and _LIST_ENDS.match(source, place.end())
            if not (alone or listed):
                return None
            returned = True
            continue
        name = access[1] or access[3]
        if name in _INHERITED or _CALLED.match(source, access.end()):
            return None
        if not _only_read(before, source, access.end()):
            written.add(name)
        if before.rstrip().endswith(_SET_BEFORE) or not _SET.match(source, access.end()):
            names.add(name)
        if name == "req" and request is not None:
            below = _below(before, source, access.end())
            request = None if below is None else request | {below}
    if returned and _FUNCTIONS.search(source):
        return None
    if _NODE.search(source) or _OTHER_RETURN.search(source):
        names.update(("_msgid", COPY_ID))  # new messages inherit the IDs
    narrow = None if request is None else frozenset(request)
    return MessageUse(frozenset(names), frozenset(written), "delete" in source, narrow)


def _below(before: str, source: str, end: int) -> str | None:
    """Return the single nested property that an occurrence reads, or None if it may do more."""
    access = _NAME.match(source, end)
    if access is None or _CALLED.match(source, access.end()):
        return None
    read = _only_read(before, source, access.end())
    return (access[1] or access[3]) if read else None


def _only_read(before: str, source: str, end: int) -> bool:
    """Return whether an occurrence is definitely not an assignment target."""
    if _BEFORE_WRITE.search(before) or _ASSIGNS.match(source, end):
        return False
    if _CLOSED.match(source, end):
        return not before.rstrip().endswith("(")  # (msg.a) = 1
    return _READ.match(source, end) is not None
