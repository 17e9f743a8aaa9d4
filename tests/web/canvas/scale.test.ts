import { expect, it } from 'vitest';
import { axis, scaleOf, type Scale } from '../../../labextension/src/canvas/scale.js';

const CONTINENTS = ['Africa', 'Americas', 'Asia', 'Europe', 'Oceania'];

it('names on an axis are cut where they would run into each other', () => {
  const labels = (width: number) =>
    axis(scaleOf(CONTINENTS, [0, width], true), 3).map(({ label }) => label);
  expect(labels(162)).toEqual(['Afr.', 'Ame.', 'Asia', 'Eur.', 'Oce.']);
  expect(labels(600)).toEqual(CONTINENTS);
});

const plainScale = (low: number, high: number, dates: boolean): Scale => ({
  place: Number,
  step: 1,
  low,
  high,
  names: null,
  dates
});

it.each([
  ['2025-03-28', '2025-'],
  ['2027-03-28', '']
])('puts a date label where its day or month begins, up to %s', (end, prefix) => {
  const ticks = axis(plainScale(Date.parse('2025-03-01'), Date.parse(end), true), 5);
  expect(ticks.map(({ at, label }) => at - Date.parse(prefix + label))).toEqual([0, 0, 0, 0, 0]);
});

it('keeps the labels of huge numbers short', () => {
  expect(axis(plainScale(0, 4e18, false), 2).map(({ label }) => label)).toEqual([
    '0',
    '2e18',
    '4e18'
  ]);
});
