/** The Help panel: the selected node's documentation, or the keyboard shortcuts. */

import type { CSSProperties, JSX } from 'react';
import { useEditor, useSnapshot } from './context.js';
import type { Graph } from './graph.js';
import { Icon } from './icons.js';
import { Markdown } from './Markdown.js';

export function HelpPanel({ graph }: { graph: Graph }): JSX.Element {
  const { store, palette } = useEditor();
  const { byId } = useSnapshot(store);
  const [first] = graph.selected;
  const type = palette.get(byId.get(first ?? '')?.type ?? '');
  return (
    <div className="vgd-panel-body" data-testid="help-panel">
      {type ? (
        <>
          <h3
            className="vgd-help-title"
            style={{ '--vgd-node-color': type.color } as CSSProperties}
          >
            <span className="vgd-node-icon">
              <Icon name={type.icon} size={16} />
            </span>
            {type.label}
          </h3>
          <Markdown source={type.help} />
        </>
      ) : (
        <>
          <p className="vgd-quiet">Select a node to see its help.</p>
          <Shortcuts />
        </>
      )}
    </div>
  );
}

const KEYS: readonly (readonly [string, string])[] = [
  ['Double-click the canvas', 'add a node'],
  ['Drag from a port onto the empty canvas', 'add a connected node'],
  ['Enter', 'edit the selected node'],
  ['Delete', 'delete the selection'],
  ['Ctrl+C, X, V', 'copy, cut, paste (Node-RED format)'],
  ['Ctrl+D', 'duplicate'],
  ['Ctrl+A', 'select all'],
  ['Ctrl+Z, Ctrl+Shift+Z', 'undo, redo'],
  ['Arrow keys', 'move the selection'],
  ['Ctrl+F', 'find a node'],
  ['Shift+drag', 'box select']
];

function Shortcuts(): JSX.Element {
  return (
    <dl className="vgd-keys">
      {KEYS.map(([keys, meaning]) => (
        <div key={keys}>
          <dt>{keys}</dt>
          <dd>{meaning}</dd>
        </div>
      ))}
    </dl>
  );
}
