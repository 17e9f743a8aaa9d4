"""Finds and masks the possible secrets in a text, for users with read-only access.

A value's *place* is the dotted path of the names above it, such as ``msg.headers.X-Auth``. It
starts with `TEXT` or `CODE` if a user has typed the value. A lexer gives each string literal a
place too, so the same rules apply however deeply a value is quoted:

1. A value under a secret's name, and a header, cookie or query value, is hidden.
2. So is a well-known token, or anything else that `vgd check` would report.
3. In typed text, so is every run of characters that is not made of words and short numbers.

Data shows the parts that are hidden only as a precaution; see `Hidden.is_credential`.
"""

import html
import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from vgd_kernel.model.checks.secrets import secrets_by_context, secrets_in_text
from vgd_kernel.toolkit.security.recognition import TOKEN, is_named_secret, is_secret_name
from vgd_kernel.toolkit.security.redaction import REDACTED, SHORTEST

TEXT, CODE = "$text", "$code"

PLACEHOLDER = re.compile(r"\[secret\]|\$\{[\w:.-]+\}|\{\{+ ?[\w.]+ ?\}\}+|\{[A-Za-z_.]+\}")
_HARMLESS = re.compile(
    r"(?:content-type|accept)=(?:[a-z*]+/[a-z*.+-]+(?:; ?(?:q=[\d.]+|charset=[\w-]{1,12}))?,? ?)+"
    r"|(?:content-length|page|per_?page|page_?size|limit|offset|skip|count|top)=\d{1,9}"
    r"|(?:format|lang|sort|order|units|connection|(?:accept|content|transfer)-(?:encoding|language)"
    r")=(?:[a-z]{1,12}\b[,_ -]{0,2}){1,3}"
    r"|(?:from|to|start|end|since|until|date)=\d{4}-\d\d-\d\d|[\w-]+=\w{3}, \d\d \w{3} [\d :]+GMT"
    r"|server=(?:[a-z()-]+(?:/[\d.]+)?(?: |$))+|(?:_msgid|x-node-red-request-node)=[\da-f]+"
    r"|run=[0-9a-f]{16}|file=[^=]+\.[a-z]{3,7}"  # the links of a report
    r"|[^=]*=(?:true|false|none|null|(?:bearer|basic|token)?[^\w\0]{0,3})",
    re.IGNORECASE,
)

_LITERAL = (
    r"(?P<prefix>\b[rbfu]{1,2})?(?P<quote>(?P<long>'{3}|\"{3}|`)|\"|(?(prefix)|(?<!\w))')"
    r"(?P<literal>(?:\\.|(?(long)[^\\]|[^\\\n]))*?)(?P=quote)"
)
_TEXT_TOKEN = re.compile(rf"(?!`){_LITERAL}|(?P<word>\w[\w-]*)|[^ \t\0]", re.DOTALL | re.IGNORECASE)
_CODE_TOKEN = re.compile(  # Python with magics, JavaScript, JSONata and SQL
    r"(?P<comment>\A%%(?!time|capture).*|(?:#|//|--(?= )|^[ \t]*[!%](?=[a-z]))[^\n]*|/\*.*?\*/)"
    rf"|{_LITERAL}|(?<=[(,=:]) ?/(?:\\.|[^/\\\n])+/|(?P<word>\w+)|[^ \t]",
    re.DOTALL | re.IGNORECASE | re.MULTILINE,
)
_NAME_PART = re.compile(r"(?i)header|cookie|param|query|pass|pw|secret|token|auth|key|x-|creden")
_TARGETS = re.compile(r"[\w ,]{1,80}[\])] *= ")
_ESCAPE = re.compile(r"\\(?:u[\da-fA-F]{4}|x[\da-fA-F]{2}|[\\'\"`/nrt])")
_ENTITY = re.compile(r"&(?:amp;)*(?:amp|quot|lt|gt|#x27|#3[49]);")
_BEFORE_KEY = re.compile(
    r"(?i)(?:[\w)\]]\[|(?:[\[,]|\b(?:get\w*|set|add|append|env|secret|input)|header|cookie)\()$"
)
_ASSIGNED = re.compile(
    r"""(?P<query>[?&#](?=[\w.%$\[\]-]+=))?(?P<tag><)?(?P<option>(?<=-H ['"])|(?<=-header ['"]))?"""
    r"(?<![\w-])(?<!\$\{)(?P<name>(?(query)[\w.%$\[\]-]+(?![\w.%$\[\]-])|[\w-]+(?![\w-])))"
    r"""(?(tag)[^<>\n]*>\s*|['"]? *[:=](?!//)(?(query)|(?: *[|>]?-?\r?\n(?= ))?[ \t]*))"""
    r"|://(?:[^\s?]{1,500}\?(?=[\w%+-]+(?![\w%+=-]))|(?=[^\s?]{0,100}hook)[^\s/]+/)"
)
_NEXT_FIELD = r"""[&;, ] ?["']?(?:[A-Za-z][a-z][\w.%\[\]-]+|[a-z]+|[A-Z_]{3,})["']?[=:]|</[\w:]+>"""
_TO_END_OF_LINE = re.compile(rf"""(?!\0|(["']).*\1).+?(?={_NEXT_FIELD}|\r?\n|$)""")
_TO_END_OF_WORD = re.compile(r"""[^\s\0&]\S*?(?=&[\w.%$\[\]-]+=|</?\w+>|["'),.>]*(?:[\s\0]|$))""")
_LABEL = re.compile(  # a word that is given no value of its own, or the end of an output in a page
    r"""(?P<end></(?:table|pre|p)>)|(?<![\w\[-])[A-Za-z][\w-]*(?![\w-]|["']? *[:=] *[^\s\[{])"""
)
_HTML_CELL = re.compile(r"<t[hd]\b[^<>]*>([^<]*)")
_CSV_CELL = re.compile(r'(?:^|[,;\t])("[^"]*"|[^,;\t\r\n]*)', re.MULTILINE)

_SYNTAX = re.compile(  # separates the pieces of a run, and is rarely part of a password
    r"""(\$\{secret:[\w.-]+\}|\{\{+[#/^&]?[a-z_.]+\}\}+|</?[a-z][a-z:]*[1-6]?/?>|\\?"[:,]\\?"|"""
    r"""^[{\[(]*["']|["'][)\]},;>]*$|\b[a-z][a-z\d+]*://(?:[\w.:-]+(?![\w.:-]|[^/]*@))?|"""
    r"(?:^|[?&;])(?:[A-Z]?[a-z_]{2,}(?:[A-Z][a-z]+)*=(?=[^=])|(?:[a-z]|[A-Z]{3,})=(?=\0))"
    r"|(?:^|/)(?:[a-z]{3,}/)+|data:image/.*)"
)
_KNOWN = re.compile(  # times, colors, types, file names, addresses, formats and character classes
    r"(?<=\d)T\d\d:[\d:.]+Z?|#[\da-fA-F]{6}\b|(?:U?[Ii]nt|[Ff]loat|base|\bb(?=64)|time|sha|SHA|utf)\d{1,3}"
    r"|^[\w./-]+\.(?:csv|xlsx|json|parquet|pdf|html|ipynb)$|@(?=[\w-]+\.)|(?<=\.md)#|(?<=\d\.)\d+\b"
    r"|(?:%[YymdHMSfzbBs]T?)+|a-[zf]|A-[ZF]|0-9|\$\{\w+\}|\\[dswb]|[#,]*0\.0+|:[,<>\d]*\.\d[f%]"
    r"|\(\*\)|\{\d\d?(?:,\d*)?\}"
)
_READABLE = re.compile(
    r"(?=[A-Z]?[a-z]*[aeiouy]|[AEIOU])[A-Za-z][a-z]{2,}|\d{2,}|[A-Z]{4,}(?![a-z])"
)
_SYMBOL_INSIDE = re.compile(r"[^\W_][!#$%^&?@~]+[^\W_]")
_WORD = re.compile(r"[A-Z]?[^\W\dA-Z_]+|[A-Z]+(?![^\W\dA-Z_])|\d+")
_NUMBERED = re.compile(r"\d{1,6}0*|\d{1,4}[a-zA-Z]{1,3}|(?:[a-z]+|[A-Z]{1,5}|[A-Z][a-z]{2,4})\d\d?")
_CONSONANTS = re.compile(  # the lookahead keeps a pair such as "th" from counting as two
    r"(?:(?=(s?ch|[tsgp]h|ck|s[tq]|ng|ht|tl|[b-df-hj-np-tv-xz]))\1){5}"
)


class Hidden(NamedTuple):
    """A hidden part of a text.

    Attributes:
        value: The part, decoded.
        rule: See `rule_of`.
        is_credential: Its name, context or format shows that it is a secret. Otherwise it only
            looks random, or is a value in a URL's query.
    """

    start: int
    end: int
    name: str
    value: str
    rule: str
    is_credential: bool = False


def root_of(place: str) -> str:
    return TEXT if place.startswith((TEXT, CODE)) else ""


def rule_of(place: str) -> str:
    """Return why all values at a place are hidden: ``name``, ``header``, ``query``, or empty."""
    names = re.split(r"""[.\["'\]]+""", place.rstrip("\"']"))
    short_names = ("cookie", "pass", "pw") if root_of(place) else ("cookie",)
    own = names if root_of(place) else names[-1:]
    if any(is_secret_name(name) or name.lower() in short_names for name in own):
        return "name"
    if re.search(r"(?i)(?:headers|cookies)(?:$|[.\[])|\.x-[\w-]+$", place):
        return "header"
    return "query" if "query" in names[:-1] else ""


def is_ordinary(run: str) -> bool:
    """Return whether a run of characters consists of words and short numbers, plainly joined.

    >>> [is_ordinary(run) for run in ("plant7/line2", "toISOString()", "Tr0ub4dor", "red#fox")]
    [True, True, False, False]
    """
    atoms = re.findall(r"[^\W_]+", run := _KNOWN.sub("/word/", run))
    for atom in atoms:
        words = _WORD.findall(atom)
        is_word = len(atom) >= 3 * len(words) - 2 if atom.isalpha() else _NUMBERED.fullmatch(atom)
        if not is_word or any(_CONSONANTS.search(word.lower()) for word in words):
            return False
    symbols = set(re.sub(r"""[\w./:,"'`-]""", "", run))
    is_mixed = re.search("[a-z]", run) and len(re.findall("[A-Z]+", run)) > 2
    readable = "".join(_READABLE.findall(run if is_mixed else run.lower()))
    is_choppy = (is_mixed or len(symbols) > 2) and 2 * len(readable) < len(run)
    return not is_choppy and not _SYMBOL_INSIDE.search(run)


def hidden_in(text: str, place: str) -> list[Hidden]:
    """Return the hidden parts of the text at a place, in order."""
    name = re.split(r"[.\[]", place)[-1].strip("\"']").removeprefix(TEXT)
    if not place.startswith(CODE) and (rule := rule_of(place)):
        is_harmless = _HARMLESS.fullmatch(f"{name}={PLACEHOLDER.sub('', text)}")
        if is_harmless:
            return []
        is_credential = rule != "query" or _is_credential_in_query(name, text)
        return [Hidden(0, len(text), name, text, rule, is_credential)]
    parts: list[Hidden] = []
    for step in (_in_tokens, _in_assignments, _in_known_formats, _in_columns, _in_runs):
        for part in step(replaced(text, parts, "\0"), place):  # each sees what the others left
            if "\0" in part.value:  # it may be the rest of a secret that an earlier step found
                part = part._replace(value=text[part.start : part.end], is_credential=True)
            parts.append(part._replace(name=part.name or name))
    return sorted(_with_credentials_marked(parts, text, place)) if parts else []


def _credentials_in(text: str) -> set[str]:
    return {*secrets_by_context(text), *(match[0] for match in TOKEN.finditer(text))}


def _is_credential_in_query(name: str, value: str) -> bool:
    is_unnamed = name == "url"  # a webhook's path, or a query that is a single token
    return is_unnamed or bool(_credentials_in(f"?{name}={value}"))


def _with_credentials_marked(parts: list[Hidden], text: str, place: str) -> Iterator[Hidden]:
    """Mark the credentials that only the whole text reveals, as in ``auth=("ada", "Xk92jdLw")``."""
    spans = [] if root_of(place) else list(_after_secret_labels(text))
    for credential in _credentials_in(text):
        spans += (match.span() for match in re.finditer(re.escape(credential), text))
    is_secret_at = bytearray(len(text))
    for start, end in spans:
        is_secret_at[start:end] = b"\1" * (end - start)
    for part in parts:
        if any(is_secret_at[part.start : part.end]) or is_named_secret(part.name, part.value):
            part = part._replace(is_credential=True)
        yield part


def _after_secret_labels(text: str) -> Iterator[tuple[int, int]]:
    """Yield the spans from a secret's name, such as a column heading, to the end of its output."""
    start = None
    for match in _LABEL.finditer(text):
        if start is None and is_secret_name(match[0]):
            start = match.end()
        elif start is not None and match["end"]:
            yield start, match.start()
            start = None
    if start is not None:
        yield start, len(text)


def replaced(text: str, parts: Iterable[Hidden], filler: str = "") -> str:
    """Return a text with `REDACTED`, or as many ``filler`` characters, in place of some parts."""
    pieces, position = list[str](), 0
    for start, end, *_ in sorted(parts):
        if filler or start > position or not pieces:
            pieces += [
                text[position:start],
                filler * (end - max(start, position)) if filler else REDACTED,
            ]
        position = max(position, end)
    return "".join(pieces) + text[position:]


def hidden_in_page(text: str, place: str) -> Iterator[Hidden]:
    """Like `hidden_in`, for a text that may be escaped as HTML."""
    return _decoded(text, 0, place, None if root_of(place) else _ENTITY)


def _decoded(
    text: str, offset: int, place: str, escape: re.Pattern[str] | None
) -> Iterator[Hidden]:
    """Yield the hidden parts of a text with escapes, which starts at an offset."""
    plain, offsets, position = [], list[int](), 0
    if escape:
        for match in escape.finditer(text):
            code = re.sub("(?:amp;)+(?=.)", "", match[0]).replace("\\/", "/").replace("\\`", "`")
            character = html.unescape(code.encode().decode("unicode_escape"))
            plain += [text[position : match.start()], character]
            offsets += range(position, match.start() + 1)
            position = match.end()
    size = len(offsets)
    for part in hidden_in("".join(plain) + text[position:], place):
        start, end = (offsets[i] if i < size else i - size + position for i in part[:2])
        yield part._replace(start=offset + start, end=offset + end)


def _in_tokens(text: str, place: str) -> Iterator[Hidden]:
    """Examine each literal at the place of the names that precede it in its expression."""
    is_code, root = place.startswith(CODE), root_of(place)
    if not root and not _NAME_PART.search(text):
        return  # output may be large
    outer = place.replace(CODE, TEXT, 1) if is_code and rule_of(place) else root
    levels, names, before, key = [("", outer)], outer, "\n", ""
    tokens = (_CODE_TOKEN if is_code else _TEXT_TOKEN).finditer(text)
    for token in tokens:
        symbol, word, literal = token[0], token["word"], token["literal"]
        after = text[token.end() : token.end() + 3].lstrip(" ")[:1]
        bracket, outer = levels[-1]
        if literal is not None:
            is_key = _is_key(before, after)
            own = root if is_key else _place_of_value(names, before, root)
            escape = None if "r" in (token["prefix"] or "").lower() else _ESCAPE
            yield from _decoded(literal, token.start("literal"), own, escape)
            key = _as_name(literal, is_key=is_key)
            names += key
        elif token.lastgroup == "comment":
            yield from _decoded(symbol, token.start(), root, None)
            continue
        elif word:
            is_pin = _is_pin(word, names)
            if is_code and (is_pin or _looks_random(word)):
                yield Hidden(*token.span(), names.rpartition(".")[2], word, "", is_pin)
            is_prose = not is_code and re.search(r"""[\w"']$""", before) and word != "value"
            word = _standard_name(word, after)
            if (before[-1], word) != (":", "str"):
                names = f"{outer if is_prose else names}.{word}"
        elif symbol in "([{":
            is_block = symbol == "{" and before[-1] in ")>"
            levels.append((symbol, names := root if is_block else names))
        elif symbol in ")]}":
            if len(levels) == 1:
                outer = root
            elif symbol == "}":
                outer = levels.pop()[1]
            else:
                outer = levels.pop()[1] + key  # as in headers["name"]
            names = names if after == "=" else outer
        elif _ends_expression(token, before, bracket, is_code=is_code):
            names = outer
        if literal is None:
            key = ""
        before = _recent_syntax(before, token)


def _recent_syntax(before: str, token: re.Match[str]) -> str:
    """Add a token to the last few characters, in which a literal appears as its quote."""
    if token[0] == "\n" and before[-1] in "([{,":
        return before  # the expression continues on the next line
    return (before + (token["quote"] or token[0])[-12:])[-12:]


def _is_pin(word: str, names: str) -> bool:
    return word.isdigit() and len(word) > 3 and rule_of(names) == "name"


def _looks_random(word: str) -> bool:
    return len(word) >= SHORTEST and not is_ordinary(word)


def _is_key(before: str, after: str) -> bool:
    """Return whether the text around a literal shows that it is a key."""
    return bool(_BEFORE_KEY.search(before)) or (before[-1] in "{,([\n" and after == ":")


def _place_of_value(names: str, before: str, root: str) -> str:
    """Return the place at which a literal that follows some names is examined."""
    own = re.sub(r"(?i)\.\w*(?:headers|cookies)$", "", names)
    return own if rule_of(own) or before[-1] in "=:" else root  # for its name in a warning


def _as_name(literal: str, *, is_key: bool) -> str:
    """Return what a literal adds to the place of the values that follow it."""
    is_name = re.fullmatch(r"[\w-]+", literal) and (is_key or rule_of(literal) == "name")
    return f".{literal}" if is_name else ""


def _standard_name(word: str, after: str) -> str:
    """Return the name by which the rules know a word."""
    if word == "query" and after == "(":
        return ""  # a call, not the query of a URL
    if word == "params":
        return "query"
    return re.sub(r"(?i)^(?:set|add)_?(?:header|cookie)$", "headers.set", word)


def _ends_expression(token: re.Match[str], before: str, bracket: str, *, is_code: bool) -> bool:
    """Return whether the names before a symbol no longer apply after it."""
    symbol = token[0]
    if symbol == ",":
        follows_name = before[-2:] in ("('", '("')  # a name and then its value
        is_unpacking = is_code and (not bracket or _TARGETS.match(token.string, token.end()))
        return not (follows_name or is_unpacking)
    if symbol in (",;" if is_code else ",;<>\n"):
        return True
    continuations = "=+\\:" if bracket else "=+\\"
    return symbol == "\n" and bracket in ("", "{") and before[-1] not in continuations


def _in_assignments(text: str, place: str) -> Iterator[Hidden]:
    """Examine the unquoted values of forms, queries, XML, YAML, headers and logs."""
    if place.startswith(CODE):
        return
    position = 0
    for match in _ASSIGNED.finditer(text):
        name = match["name"] or "url"
        is_in_url = match["query"] or not match["name"]
        if is_in_url:
            group = ".query"
        elif match["option"] is not None:
            group = ".headers"
        else:
            group = ""
        if match.end() >= position and rule_of(own := f"{root_of(place)}{group}.{name}"):
            is_word = is_in_url and not (root_of(place) and rule_of(own) == "name")
            value = (_TO_END_OF_WORD if is_word else _TO_END_OF_LINE).match(text, match.end())
            if value and not (match["tag"] and value[0].startswith("</")):
                position = value.end()
                yield from _decoded(value[0], value.start(), own, None)


def _in_known_formats(text: str, place: str) -> Iterator[Hidden]:
    for secret in {each for each in secrets_in_text(text) if "\0" not in each}:
        for match in re.finditer(re.escape(secret), text):
            yield Hidden(*match.span(), "", secret, "name")


def _in_columns(text: str, place: str) -> Iterator[Hidden]:
    """Hide the cells below a secret's name in an HTML or CSV table, except ordinary words."""
    if root_of(place) or not _NAME_PART.search(text):
        return
    is_html = "<table" in text
    row_pattern = r"(?s)<table|<tr\b.*?(?=<tr\b|</table|\Z)" if is_html else ".+"
    cell_pattern = _HTML_CELL if is_html else _CSV_CELL
    names: list[str] = []
    for row in re.finditer(row_pattern, text):
        cells = list(cell_pattern.finditer(text, *row.span()))[::-1]  # an index may span rows
        if not names or not cells:
            names = [cell[1].strip('" \ufeff') for cell in cells]
            if not is_html and not any(
                is_secret_name(n) for n in names if re.fullmatch(r"[\w-]+", n)
            ):
                return
            continue
        for name, cell in zip(names, cells, strict=False):
            if is_secret_name(name) and len(cell[1]) >= SHORTEST and not is_ordinary(cell[1]):
                yield Hidden(*cell.span(1), name, cell[1], "name", is_credential=True)


def _in_runs(text: str, place: str) -> Iterator[Hidden]:
    """Hide each run from its first piece that is not ordinary to its last one."""
    if not place.startswith(TEXT):
        return
    for run in re.finditer(rf"\S{{{SHORTEST},}}", text):
        pieces = _SYNTAX.split(run[0])
        odd = [i for i in range(0, len(pieces), 2) if not is_ordinary(pieces[i].replace("\0", "/"))]
        if odd:
            start, end = (run.start() + len("".join(pieces[:i])) for i in (odd[0], odd[-1] + 1))
            if " " in text and text[end - 1] in ",.;:" and end - start > SHORTEST:
                end -= 1  # the punctuation of a sentence
            yield Hidden(start, end, "", text[start:end], "")
