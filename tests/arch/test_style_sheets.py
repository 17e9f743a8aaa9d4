"""Selectors that make the browser restyle a whole canvas."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2] / "labextension"

ANY_ELEMENT = re.compile(r"(^|[\s>+~])(\*|(:[\w-]+(\([^()]*\))?)+)$")
"""The end of a selector that names no class, tag or attribute."""


def slow_selectors(text):
    """Yield the selectors of any element below a `:has()`.

    Chromium has one invalidation set for all `:has()` rules. With one such selector in the page,
    each element that is added to a canvas restyles all the others.
    """
    parents = []
    for head, brace in re.findall(r"([^{};]*)([{}])", re.sub(r"(?s)/\*.*?\*/", "", text)):
        if brace == "}":
            parents.pop()
            continue
        parents.append(head.strip())
        for selector in map(str.strip, re.split(r",(?![^()]*\))", head)):
            end = ANY_ELEMENT.search(selector)
            above = "".join(parents[:-1]) + selector[: end.start()] if end else ""
            if ":has(" in above and not end[2].startswith(":is("):
                yield selector


def test_no_selector_matches_any_element_below_a_has():
    assert list(slow_selectors(".a:has(b) { > :not(c) { d: e; } .f {} } .g:has(h) * {}")) == [
        "> :not(c)",
        ".g:has(h) *",
    ]
    files = [*ROOT.glob("style/**/*.css"), *ROOT.glob("src/features/**/*.css")]
    assert [(f.name, each) for f in files for each in slow_selectors(f.read_text("utf-8"))] == []
