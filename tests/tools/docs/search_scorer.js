/* Ranks the guide and the written reference first, and benchmarks and the changelog last. */
/* global Scorer */

Scorer.score = ([page, , , , score]) => {
  if (page === 'CHANGELOG' || page.startsWith('tests/bench/')) return score / 100;
  return page.startsWith('notebooks/') ? score + 1 : score;
};
