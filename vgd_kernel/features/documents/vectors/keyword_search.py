"""Keyword search (FTS5, BM25), and its fusion with vector search.

Scores are added, not ranks, because ranks hide how clearly a passage wins (Bruch, Gai and Ingber,
"An analysis of fusion functions for hybrid retrieval", 2023). BM25 is divided by the weight of the
whole question: a passage with all of an error code outscores the nearest vector, and one word of
six hardly moves anything. ``tests/bench/retrieval`` measures the result.
"""

import json
import math
import re
from collections.abc import Mapping
from typing import NamedTuple

import apsw

from vgd_kernel.features.documents.vectors.terms import (
    UNSPACED_RUN,
    is_english,
    segmented,
    terms_of,
)

VECTOR_WEIGHT = 1.0
"""The weight of the cosine similarity, where all words of a question weigh 1."""

MAX_VECTOR_IDF = 20
"""Its limit in BM25's units: many rare words outweigh a model that may not know their language."""

MIN_LEAD, LEAD_RANK, MIN_SPREAD = 0.1, 40, 0.08
"""The nearest vector's lead over the 40th is scaled up for models whose distances are all alike."""

UNKNOWN_LANGUAGE_WEIGHT = 0.6
"""The limit for an English model's vectors of a question that may not be English."""

FOREIGN_SHARE = 0.15
"""The weight factor for an English model's vectors of a question in another script."""

ABSENT_PAIR_SHARE = 0.5
"""The weight factor for a character pair that no passage has; it often spans two words."""

RANK_OFFSET, WORDS_VOTE = 5, 1.05
"""They define the scale of `reported_scores`, which flows depend on."""

_ENGLISH_MODEL = re.compile(r"all-MiniLM|all-mpnet|multi-qa-|(?<!multilingual-)\be5-|-en\b", re.I)
_LAST_LATIN = "\u024f"

_BEST = """SELECT chunk.id FROM vgd_words
    CROSS JOIN vgd_chunks chunk INDEXED BY vgd_chunks_by_collection ON chunk.id = vgd_words.rowid
    WHERE vgd_words MATCH ?1 AND collection = ?2
        AND (?3 IS NULL OR +vgd_words.rowid IN (SELECT value FROM json_each(?3)))
    ORDER BY bm25(vgd_words) LIMIT ?4"""
_FREQUENCY = "SELECT count(*) FROM vgd_words WHERE vgd_words MATCH ?"
_SCORES = """SELECT rowid, -bm25(vgd_words) FROM vgd_words
    WHERE vgd_words MATCH ? AND +rowid IN (SELECT value FROM json_each(?))"""


def best(
    connection: apsw.Connection, collection: int, question: str, count: int, among: list[int] | None
) -> list[int]:
    """Return the chunks of a collection that best match the words of a question."""
    terms = " OR ".join(terms_of(question))
    if not terms:
        return []
    allowed = None if among is None else json.dumps(among)
    return [id for (id,) in connection.execute(_BEST, (terms, collection, allowed, count))]


class Matches(NamedTuple):
    """The keyword scores of chunks for a question.

    Attributes:
        sums: BM25 with Lucene's IDF.
        whole: That of an average chunk that has each term once.
        fts5: BM25 as FTS5 computes it.
        coverage: The share of the question that a chunk has, rare words weighing most.
    """

    sums: dict[int, float]
    whole: float
    fts5: dict[int, float]
    coverage: dict[int, float]


def reported_scores(hits: Matches, distances: Mapping[int, float], depth: int) -> list[float]:
    """Return the ``score`` values to report for the results, highest first.

    Flows compare it with fixed numbers, so its scale does not depend on how `scores` ranks: it is
    FTS5's BM25, or with distances the reciprocal rank fusion of the best ``depth`` of each search.
    """
    if not distances:
        return sorted(hits.fts5.values(), reverse=True)
    votes = dict.fromkeys(hits.fts5, 0.0)
    for rank, id in enumerate(sorted(distances, key=lambda id: distances[id])[:depth], 1):
        votes[id] += 1 / (RANK_OFFSET + rank)
    for rank, id in enumerate(sorted(votes, key=lambda id: -hits.fts5[id])[:depth], 1):
        votes[id] += WORDS_VOTE * hits.coverage[id] ** 2 / (RANK_OFFSET + rank)
    return sorted(votes.values(), reverse=True)


def scores(
    question: str, hits: Matches, distances: Mapping[int, float], model: str
) -> dict[int, float]:
    """Score chunks by their keyword matches, combined with their vector distances if any."""
    sums, whole = hits.sums, hits.whole
    weight = min(VECTOR_WEIGHT, MAX_VECTOR_IDF / whole)
    if len(ordered := sorted(distances.values())) >= LEAD_RANK:
        spread = max(MIN_SPREAD, ordered[LEAD_RANK - 1] - ordered[0])
        weight = max(weight, MIN_LEAD / spread)
    trust = 1.0
    if not _ENGLISH_MODEL.search(model.rpartition("/")[2]) or is_english(question):
        if distances:  # where no passage has most of the words, the meaning decides
            trust = min(1, max(sums.values()) / whole) ** 0.5
    elif _is_in_other_script(question):
        weight *= FOREIGN_SHARE
    else:
        weight = min(weight, UNKNOWN_LANGUAGE_WEIGHT)
    return {id: trust * sums[id] / whole + weight * (1 - distances.get(id, 1)) for id in sums}


def _is_in_other_script(question: str) -> bool:
    words: list[str] = re.findall(r"[^\W\d]+", segmented(question))
    return 2 * sum(word[0] > _LAST_LATIN for word in words) > len(words)


def matches(connection: apsw.Connection, question: str, ids: list[int]) -> Matches:
    """Return how well these chunks match the words of a question."""
    rows = connection.execute("SELECT sum(additions - removals) FROM vgd_collections").get
    listed, sums, whole = json.dumps(ids), dict.fromkeys(ids, 0.0), 0.0
    fts5, covered, rarities = dict(sums), dict(sums), 0.0
    for term in terms_of(question):
        frequency = connection.execute(_FREQUENCY, (term,)).get
        odds = (max(0, rows - frequency) + 0.5) / (frequency + 0.5)
        # FTS5 ignores a term that half of the rows have, so Lucene's IDF replaces its own
        idf, fts5_idf = math.log(1 + odds), math.log(odds) if odds > 1 else 1e-6
        whole += idf if frequency or not UNSPACED_RUN.search(term) else idf * ABSENT_PAIR_SHARE
        is_word = not term.endswith("*")  # a stem would count its word twice
        rarity = math.log(1 + (rows + 1) / (frequency + 1)) if is_word else 0.0
        rarities += rarity
        for id, score in connection.execute(_SCORES, (term, listed)):
            sums[id] += score / fts5_idf * idf
            if is_word:
                fts5[id] += score
            covered[id] += rarity
    return Matches(sums, whole or 1, fts5, {id: covered[id] / (rarities or 1) for id in ids})
