import { describe, expect, it } from 'vitest';
import {
  summarize,
  isTruncated,
  pathText,
  plainOf,
  viewOf
} from '../../../labextension/src/model/value.js';

describe('values as they are shown', () => {
  it('reads plain JSON as what it is', () => {
    expect(viewOf('x')).toMatchObject({ kind: 'leaf', type: 'string' });
    expect(viewOf([1, 2])).toMatchObject({ kind: 'list', name: 'array[2]', size: 2 });
    expect(viewOf({ a: 1 })).toMatchObject({ kind: 'object', size: 1 });
  });

  it('reads marks of what is long or no JSON', () => {
    expect(viewOf({ $vgd: 'array', size: 9, start: [1] })).toMatchObject({ size: 9 });
    expect(
      viewOf({ $vgd: 'array', size: 2, start: [], dtype: 'int64', shape: [2, 3] })
    ).toMatchObject({ name: 'int64[2×3]' });
    expect(viewOf({ $vgd: 'number', text: 'NaN' })).toMatchObject({ type: 'number', text: 'NaN' });
    expect(viewOf({ $vgd: 'buffer', size: 3, start: [1, 2, 3] })).toMatchObject({
      kind: 'buffer'
    });
    expect(viewOf({ $vgd: 'figure' })).toEqual({ kind: 'picture', name: 'Plotly figure' });
    const table = { $vgd: 'table', columns: ['a'], dtypes: ['int64'], rows: 7, start: [[1]] };
    expect(viewOf(table)).toMatchObject({ kind: 'table', size: 7, rows: [[1]] });
    expect(viewOf({ $vgd: 'of-tomorrow', type: 'Thing' })).toMatchObject({ text: 'Thing' });
  });

  it("reads Node-RED's forms in records of a deployment", () => {
    expect(viewOf({ type: 'Buffer', data: [1, 2] })).toMatchObject({ kind: 'buffer', size: 2 });
    const frame = { type: 'DataFrame', columns: ['a'], data: [[1]], rows: 1 };
    expect(viewOf(frame)).toMatchObject({ kind: 'table', size: 1 });
  });

  it('tells whether more can be asked for', () => {
    expect(isTruncated({ a: [1, { b: 2 }] })).toBe(false);
    expect(isTruncated({ a: [{ $vgd: 'text', size: 900, start: 'x' }] })).toBe(true);
  });

  it('writes paths as a person does', () => {
    expect(pathText(['msg', 'rows', 0, 'odd key', 'b'])).toBe('msg.rows[0]["odd key"].b');
  });

  it('gives a glance on one line, whatever the size', () => {
    expect(summarize({ a: [1, 'x'], b: null })).toBe('{a: [1, "x"], b: null}');
    expect(summarize({ $vgd: 'array', size: 900, start: [1, 2] })).toBe('[1, 2, …]');
    expect(summarize(Array.from({ length: 500 }, () => 'word')).length).toBeLessThan(90);
  });

  it('gives what is here as plain JSON for completion', () => {
    const value = { rows: { $vgd: 'array', size: 9, start: [{ a: 1 }] }, nan: { $vgd: 'number' } };
    expect(plainOf(value)).toEqual({ rows: [{ a: 1 }], nan: null });
  });
});
