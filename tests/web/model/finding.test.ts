import { describe, expect, it } from 'vitest';
import {
  expressionOf,
  findAll,
  MAX_MATCHES,
  replaceMatches,
  type Query
} from '../../../labextension/src/model/findReplace.js';
import { FlowDoc } from '../../../labextension/src/model/flow.js';

const ENTRIES = [
  { id: 'price', type: 'tab', label: 'Price list' },
  {
    id: 'a',
    type: 'function',
    z: 'price',
    name: 'price',
    func: 'let price = msg.price;',
    wires: [['price']]
  },
  { id: 'b', type: 'change', z: 'price', rules: [{ p: 'price', to: 'prices' }], limit: 5 }
];

const query = (text: string, more: Partial<Query> = {}): Query => ({
  text,
  matchCase: false,
  wholeWord: false,
  regex: false,
  ...more
});

function find(wanted: Query): string[] {
  const expression = expressionOf(wanted);
  if (typeof expression === 'string') throw new Error(expression);
  return findAll(ENTRIES, expression).map(
    ({ id, path, start }) => `${id}:${path.join('.')}@${start}`
  );
}

function replaced(wanted: Query, replacement: string, only?: number): FlowDoc {
  const doc = new FlowDoc();
  doc.load(JSON.stringify(ENTRIES));
  const expression = expressionOf(wanted);
  if (typeof expression === 'string') throw new Error(expression);
  const matches = findAll(doc.getSnapshot().entries, expression);
  doc.change(writer => {
    const some = only === undefined ? matches : matches.slice(only, only + 1);
    replaceMatches(writer, some, expression, replacement, wanted.regex);
  });
  return doc;
}

describe('finding', () => {
  it('looks into names, properties and code, not into ids and wires', () => {
    expect(find(query('price'))).toEqual([
      'price:label@0',
      'a:name@0',
      'a:func@4',
      'a:func@16',
      'b:rules.0.p@0',
      'b:rules.0.to@0'
    ]);
  });

  it('minds case, whole words and regular expressions when that is wanted', () => {
    expect(find(query('Price', { matchCase: true }))).toEqual(['price:label@0']);
    expect(find(query('price', { wholeWord: true }))).not.toContain('b:rules.0.to@0');
    expect(find(query('^let|s$', { regex: true }))).toEqual(['a:func@0', 'b:rules.0.to@5']);
    expect(find(query('msg.price;'))).toEqual(['a:func@12']);
  });

  it('says why an expression is none', () => {
    expect(expressionOf(query('('))).toBeInstanceOf(RegExp);
    expect(expressionOf(query('(', { regex: true }))).toMatch(/^Invalid regular expression: /);
  });

  it('ends, also where an expression matches nothing or everything', () => {
    expect(find(query('x*', { regex: true }))).toEqual([]);
    const long = [{ id: 'a', type: 'b', name: 'x'.repeat(MAX_MATCHES * 2) }];
    expect(findAll(long, /x/gu)).toHaveLength(MAX_MATCHES);
  });
});

describe('replacing', () => {
  it('changes every occurrence as one step of undo', () => {
    const doc = replaced(query('price'), 'cost');
    expect(doc.getSnapshot().byId.get('a')).toMatchObject({
      name: 'cost',
      func: 'let cost = msg.cost;',
      z: 'price',
      wires: [['price']]
    });
    expect(doc.getSnapshot().byId.get('b')).toMatchObject({
      rules: [{ p: 'cost', to: 'costs' }],
      limit: 5
    });
    doc.undo();
    expect(doc.getSnapshot().entries).toEqual(ENTRIES);
  });

  it('changes one occurrence alone', () => {
    const doc = replaced(query('price'), 'cost', 3);
    expect(doc.getSnapshot().byId.get('a')).toMatchObject({ func: 'let price = msg.cost;' });
  });

  it('knows groups in a regular expression, and takes signs as they are without', () => {
    const doc = replaced(query('msg\\.(?<key>\\w+)', { regex: true }), 'get("$<key>", $1, $$, $&)');
    expect(doc.getSnapshot().byId.get('a')).toMatchObject({
      func: 'let price = get("price", price, $, msg.price);'
    });
    const plain = replaced(query('msg.price'), '$1');
    expect(plain.getSnapshot().byId.get('a')).toMatchObject({ func: 'let price = $1;' });
  });
});
