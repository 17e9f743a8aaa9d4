"""Plain-text notation for superscripts, tables and hyphenated words, shared by all readers."""

import re
from collections.abc import Sequence

SUPERSCRIPT = "\ufdd0", "\ufdd1"
SUBSCRIPT = "\ufdd2", "\ufdd3"
"""Noncharacters that enclose raised and lowered text until `write_scripts` replaces them."""

_SCRIPT = re.compile("([\ufdd0\ufdd2])([^\ufdd0-\ufdd3]*)[\ufdd1\ufdd3]")
_BROKEN_WORD = re.compile(r"\b(\w+)([-\u2010\xad]) ?\n(?=(\w+))")
_CONJUNCTIONS = frozenset({"and", "or", "und", "oder", "bzw", "sowie"})


def write_scripts(text: str) -> str:
    """Write raised text as ``10^6``. Lowered text joins its word (``H2O``), but not a number."""

    def written(match: re.Match[str]) -> str:
        script, is_raised = match[2].strip(), match[1] == SUPERSCRIPT[0]
        before = match.string[match.start() - 1 : match.start()]
        follows_digit = before.isdigit() or before == SUPERSCRIPT[1]
        is_ordinal = follows_digit and script in ("st", "nd", "rd", "th")
        if is_ordinal or not (is_raised or follows_digit) or not re.search(r"[\w+−-]", script):
            return match[2]
        space = " " if match[2][-1].isspace() else ""
        touches_next = not space and match.string[match.end() : match.end() + 1].isalnum()
        if touches_next or not re.fullmatch(r"[+−-]?\w*|\[\w+\]", script):
            script = f"({script})"
        return f"{'^' if is_raised else '_'}{script}{space}"

    text = re.sub("\ufdd1\ufdd0|\ufdd3\ufdd2", "", text)
    for _ in range(3):  # inner ones first
        text = _SCRIPT.sub(written, text)
    return re.sub("[\ufdd0-\ufdd3]", "", text)


def write_table(rows: Sequence[Sequence[str]], header_rows: int = 1) -> str:
    r"""Return a Markdown table, whose header *chunk* repeats; several header rows become one.

    >>> write_table([["part", "price"], ["seal", "4"]])
    'part | price\n--- | ---\nseal | 4'
    """
    cells = [[" ".join(cell.split()).replace("|", r"\|") for cell in row] for row in rows]
    cells = [row for row in cells if any(row)]
    width = max(map(len, cells), default=0)
    if len(cells) > 1 and width > 1:
        count = header_rows if 0 < header_rows < len(cells) else 1
        if len(cells) > 2 and len(set(cells[0])) == 1:  # a title across all columns
            return f"{cells[0][0]}\n\n{_with_header(cells[1:], max(1, count - 1), width)}"
        return _with_header(cells, count, width)
    return "\n".join(" | ".join(row) for row in cells)


def _with_header(rows: list[list[str]], count: int, width: int) -> str:
    header = [
        " ".join(dict.fromkeys(row[at] for row in rows[:count] if at < len(row))).strip()
        for at in range(width)
    ]
    lines = (" | ".join(row) for row in (header, ["---"] * width, *rows[count:]))
    return "\n".join(f"|{line}" if line.startswith(" ") else line for line in lines)


def join_hyphens(pages: Sequence[str]) -> list[str]:
    r"""Join words that a line or page break split; a compound seen elsewhere keeps its hyphen.

    >>> join_hyphens(["mainte-\nnance of X-\n200, oil-\nfree and oil-free"])
    ['maintenance of X-200, oil-free and oil-free']
    >>> join_hyphens(["USB-\nC WAR-\nRANTY"])
    ['USB-C WARRANTY']
    """
    texts = list(pages)
    for at in range(1, len(texts)):
        rest = re.match(r"(\S+)\s*", texts[at])
        if rest and rest[1][0].islower() and re.fullmatch(r"\w-", texts[at - 1][-2:]):
            texts[at - 1 : at + 1] = f"{texts[at - 1]}\n{rest[1]}", texts[at][rest.end() :]
    compounds = set(re.findall(r"\b(?=(\w+-\w+))", "\n".join(texts).lower()))

    def joined(match: re.Match[str]) -> str:
        first, hyphen, second = match.groups()
        if " | " in match.string[match.string.rfind("\n", 0, match.start()) + 1 : match.start()]:
            return match[0]  # the next line is another row
        if hyphen == "\xad":
            return first
        if second in _CONJUNCTIONS:
            return f"{first}- "
        is_word = len(first) > 1 and (first + second).isalpha()
        is_same_case = second.isupper() if first.isupper() else second.islower()
        is_compound = (
            f"{first}-{second}".lower() in compounds
            or (first.lower() in ("self", "well", "half") and len(second) > 4)
            or (first.isupper() and len(first + second) < 6)  # a code such as USB-C
            or match.string[match.start() - 1 : match.start()] == "-"
        )
        return first if is_word and is_same_case and not is_compound else f"{first}-"

    return [_BROKEN_WORD.sub(joined, text) for text in texts]


def write_checkbox(is_checked: bool) -> str:
    """Return a check box as Markdown writes it."""
    return "[x]" if is_checked else "[ ]"
