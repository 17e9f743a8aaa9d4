import { expect, it } from 'vitest';
import { review } from '../../../../../labextension/src/features/assistants/model/review.js';
import type { Entry } from '../../../../../labextension/src/model/entry.js';

const TAB = { id: 't', type: 'tab', label: 'Main' };
const OLD = { id: 'a', type: 'python', z: 't', code: 'old' };
const NEW = { id: 'b', type: 'python', z: 't', code: 'long '.repeat(100) };

const reviewed = (after: Entry[], current: Entry[]) =>
  review({ before: [TAB, OLD], after, problems: [] }, current, new Map());

it('keeps edits made meanwhile, and shows all the code of a new node', () => {
  const mine = { ...OLD, code: 'mine' };
  const { after, differences, obstacle } = reviewed([TAB, OLD, NEW], [TAB, mine]);
  expect([after, obstacle]).toEqual([[TAB, mine, NEW], '']);
  expect(differences.map(({ fields }) => fields[0]?.lines)).toEqual([[['+', NEW.code]]]);
});

it('refuses a conflict, a deleted tab and a locked tab', () => {
  expect(reviewed([TAB], [TAB, { ...OLD, code: 'mine' }]).obstacle).toContain('“a” changed');
  expect(reviewed([TAB, OLD, NEW], []).obstacle).toContain('“Main” changed');
  expect(reviewed([TAB, OLD, NEW], [{ ...TAB, locked: true }, OLD]).obstacle).toContain('locked');
});

it('moves a proposed node below one that was added in its place meanwhile', () => {
  const proposed = { ...NEW, x: 100, y: 100, wires: [] };
  const { after } = reviewed([TAB, OLD, proposed], [TAB, OLD, { ...proposed, id: 'mine' }]);
  expect(Object.fromEntries(after.map(({ id, y }) => [id, y]))).toMatchObject({
    mine: 100,
    b: 180
  });
});
