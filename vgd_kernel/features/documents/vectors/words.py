"""Search by words (FTS5, BM25), and its fusion with the search by vectors.

The two rankings are fused by their reciprocal ranks (Cormack, Clarke and Büttcher, 2009). With
equal votes that does worse than vectors alone on questions in plain language, since a passage that
shares one common word with the question comes first among the words as well. So the vote of the
words counts by the square of how much of the question a passage has, rare words weighing most: all
of an error code outvotes the nearest vector, and one word of six hardly moves anything.
"""

from __future__ import annotations

import json
import math
from collections.abc import Iterable, Sequence
from typing import NamedTuple

import apsw

MOST_TERMS = 32
RANK_OFFSET = 5
"""The paper's 60 suits lists of a thousand; in lists of forty it makes all ranks nearly equal."""

WORDS_WEIGHT = 1.05
"""Of a passage that has all words of the question: just more than the vectors' 1. At 1.5,
questions in plain language already did worse than by vectors alone."""

_STOP_WORDS = """a about am an and any are as at be been but by can could did do does for from get
had has have how i if in into is it its me my of on or our should so than that the their them then
there these they this to us was we were what when where which who whom whose why will with would
you your"""
STOP_WORDS = frozenset(_STOP_WORDS.split())

_MATCHES = """SELECT chunk.id, -bm25(vgd_words) AS score FROM vgd_words
    CROSS JOIN vgd_chunks chunk INDEXED BY vgd_chunks_by_collection ON chunk.id = vgd_words.rowid
    WHERE vgd_words MATCH ?1 AND collection = ?2
        AND (?3 IS NULL OR +vgd_words.rowid IN (SELECT value FROM json_each(?3)))
    ORDER BY score DESC LIMIT ?4"""
_HAVING = """SELECT count(*), json_group_array(rowid)
        FILTER (WHERE rowid IN (SELECT value FROM json_each(?2)))
    FROM vgd_words WHERE vgd_words MATCH ?1"""


class Match(NamedTuple):
    """A chunk that has words of a question: its BM25 score, and their share of the question."""

    id: int
    score: float
    coverage: float


def terms_of(question: str) -> list[str]:
    """Return the words that are searched for, each quoted, so that none is FTS5's syntax.

    >>> terms_of('What does "ERR-17" mean?')
    ['"err-17"', '"mean"']
    """
    pieces = question.lower().replace('"', " ").replace("\0", " ").split()
    words = [word.strip("?!.,;:()'`") for word in pieces if any(map(str.isalnum, word))]
    telling = [word for word in words if word not in STOP_WORDS] or words
    return [f'"{word}"' for word in dict.fromkeys(telling)][:MOST_TERMS]


def matches(
    connection: apsw.Connection,
    collection: int,
    question: str,
    *,
    count: int,
    among: list[int] | None,
) -> list[Match]:
    """Return the chunks of a collection that have words of a question, best first."""
    terms = terms_of(question)
    if not terms:
        return []
    allowed = None if among is None else json.dumps(among)
    scores = dict(connection.execute(_MATCHES, (" OR ".join(terms), collection, allowed, count)))
    rows = connection.execute("SELECT sum(additions - removals) FROM vgd_collections").get
    ids, covered, whole = json.dumps(list(scores)), dict.fromkeys(scores, 0.0), 0.0
    for term in terms:
        frequency, having = connection.execute(_HAVING, (term, ids)).get
        rarity = math.log(1 + (rows + 1) / (frequency + 1))
        whole += rarity
        for id in json.loads(having):
            covered[id] += rarity
    return [Match(id, score, covered[id] / whole) for id, score in scores.items()]


def fuse(nearest: Iterable[int], by_words: Sequence[Match]) -> dict[int, float]:
    """Return the score of each chunk of two rankings, best first."""
    scores = {id: 1 / (RANK_OFFSET + rank) for rank, id in enumerate(nearest, 1)}
    for rank, match in enumerate(by_words, 1):
        vote = WORDS_WEIGHT * match.coverage**2 / (RANK_OFFSET + rank)
        scores[match.id] = scores.get(match.id, 0.0) + vote
    return dict(sorted(scores.items(), key=lambda pair: -pair[1]))


__all__ = ("Match", "fuse", "matches", "terms_of")
