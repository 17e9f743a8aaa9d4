import { describe, expect, it } from 'vitest';
import { foldedOf } from '../../../labextension/src/canvas/toolbar/folding.js';

const ORDER = ['least', 'gone', 'middle', 'most'];
const WIDTHS = new Map([
  ['least', 28],
  ['middle', 28],
  ['most', 28]
]);

describe('a toolbar that is too narrow', () => {
  it('gives its least important buttons to the menu, as few as it must', () => {
    expect(foldedOf(ORDER, WIDTHS, 400, 400)).toEqual([]);
    expect(foldedOf(ORDER, WIDTHS, 400, 399)).toEqual(['least', 'middle']);
    expect(foldedOf(ORDER, WIDTHS, 400, 350)).toEqual(['least', 'middle', 'most']);
    expect(foldedOf(ORDER, WIDTHS, 400, 100)).toEqual(['least', 'middle', 'most']);
  });
});
