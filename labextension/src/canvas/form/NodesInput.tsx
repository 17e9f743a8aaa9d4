/** An input that selects nodes on the same tab. Null means all of them. */

import type { JSX } from 'react';
import { isPlaced, tabOf, type Entry } from '../../model/entry.js';
import { useEditor, useSnapshot } from '../context.js';
import type { InputProps } from './inputs.js';
import { NodeChecks } from './NodeChecks.js';

export function NodesInput(
  props: InputProps & { readonly entry: Entry; readonly group: boolean }
): JSX.Element {
  const { id, value, entry, title, testId, group, onChange } = props;
  const { entries } = useSnapshot(useEditor().store);
  const chosen = Array.isArray(value) ? value.filter(item => typeof item === 'string') : null;
  const mode = chosen ? 'nodes' : value === 'group' ? 'group' : 'all';
  return (
    <div className="vgd-nodes" role="group" aria-label={title} data-testid={testId}>
      <select
        id={id}
        value={mode}
        data-testid={`${testId}-mode`}
        onChange={event => {
          const next = event.target.value;
          onChange(next === 'nodes' ? [] : next === 'group' ? 'group' : null);
        }}
      >
        <option value="all">all nodes in this tab</option>
        {group || mode === 'group' ? (
          <option value="group">all nodes in the same group</option>
        ) : null}
        <option value="nodes">selected nodes</option>
      </select>
      {chosen ? (
        <NodeChecks
          {...{ title, testId, chosen, onChange }}
          others={entries.filter(
            other =>
              isPlaced(other) &&
              tabOf(other) === tabOf(entry) &&
              other.id !== entry.id &&
              other.type !== 'comment'
          )}
          detailOf={other => other.type}
          none="There are no other nodes here."
        />
      ) : null}
    </div>
  );
}
