/** A filterable list of nodes with checkboxes or radio buttons. */

import { useState, type JSX } from 'react';
import type { Entry } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import { useEditor } from '../context.js';

/** Longer lists get a filter input. */
const SHORT = 8;

export function NodeChecks(props: {
  readonly id?: string;
  readonly title: string;
  readonly testId: string;
  readonly others: readonly Entry[];
  readonly chosen: readonly string[];
  readonly single?: boolean;
  /** The text shown beside the name. */
  readonly detailOf: (entry: Entry) => string;
  /** The message for an empty list. */
  readonly none: string;
  readonly onChange: (chosen: string[]) => void;
}): JSX.Element {
  const { id, title, testId, others, chosen, single = false, detailOf, none, onChange } = props;
  const { palette } = useEditor();
  const [search, setSearch] = useState('');
  const known = others.map(entry => ({
    id: entry.id,
    name: nodeLabel(entry, palette.get(entry.type)),
    detail: detailOf(entry)
  }));
  const missing = chosen
    .filter(item => !others.some(entry => entry.id === item))
    .map(item => ({ id: item, name: item, detail: 'missing' }));
  const matches = known.filter(({ name, detail }) =>
    `${name} ${detail}`.toLowerCase().includes(search.toLowerCase())
  );
  const toggle = (item: string): void => {
    const without = chosen.filter(other => other !== item);
    if (without.length < chosen.length) onChange(without);
    else onChange(single ? [item] : [...without, item]);
  };
  return (
    <>
      {others.length > SHORT ? (
        <input
          type="search"
          placeholder="Filter"
          aria-label={`Filter ${title}`}
          value={search}
          onChange={event => {
            setSearch(event.target.value);
          }}
        />
      ) : null}
      <div className="vgd-checks">
        {[...matches, ...missing].map((item, index) => (
          <label key={item.id}>
            <input
              type={single ? 'radio' : 'checkbox'}
              {...(index === 0 && id ? { id } : {})}
              checked={chosen.includes(item.id)}
              data-testid={`${testId}-${item.id}`}
              onChange={() => {
                toggle(item.id);
              }}
            />
            {item.name} <small>{item.detail}</small>
          </label>
        ))}
        {others.length === 0 ? <p className="vgd-quiet">{none}</p> : null}
      </div>
    </>
  );
}
