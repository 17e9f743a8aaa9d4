import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../labextension/src/model/entry.js';
import {
  differences,
  type EntryDifference
} from '../../../../labextension/src/model/revisions/difference.js';
import { decide, merge, type Merged } from '../../../../labextension/src/model/revisions/merge.js';
import data from '../../fixtures/revisions.json';

interface Cases {
  readonly differences: readonly {
    readonly name: string;
    readonly before: Entry[];
    readonly after: Entry[];
    readonly expected: EntryDifference[];
  }[];
  readonly merges: readonly {
    readonly name: string;
    readonly base: Entry[];
    readonly ours: Entry[];
    readonly theirs: Entry[];
    readonly expected: Merged;
  }[];
}

const cases = data as unknown as Cases;

describe('the difference of two flows', () => {
  it.each(cases.differences)('is that of Python: $name', ({ before, after, expected }) => {
    expect(differences(before, after)).toEqual(expected);
  });
});

describe('a merge', () => {
  it.each(cases.merges)('is that of Python: $name', ({ base, ours, theirs, expected }) => {
    expect(merge(base, ours, theirs)).toEqual(expected);
  });

  it('is decided conflict by conflict', () => {
    const base = [{ id: 'a', type: 'x', name: 'old', wires: [['b']] }];
    const ours = [{ id: 'a', type: 'x', name: 'ours', wires: [['b']] }];
    const theirs = [{ id: 'a', type: 'x', wires: [['b']] }];
    const { entries, conflicts } = merge(base, ours, theirs);
    const [conflict] = conflicts;
    if (!conflict) throw new Error('no conflict');
    expect(decide(entries, conflict, 'ours')).toEqual(ours);
    expect(decide(entries, conflict, 'theirs')).toEqual(theirs);
  });

  it('takes an entry away with what names it, when that is decided', () => {
    const entries: Entry[] = [
      { id: 'a', type: 'x', wires: [['b']] },
      { id: 'b', type: 'y' }
    ];
    const conflict = { id: 'b', field: '', base: { id: 'b' }, ours: { id: 'b' } };
    expect(decide(entries, conflict, 'theirs')).toEqual([{ id: 'a', type: 'x', wires: [[]] }]);
  });
});
