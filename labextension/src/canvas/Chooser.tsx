/** A searchable quick-pick list of nodes, node types, commands, tabs, icons or wire targets. */

import { useReactFlow } from '@xyflow/react';
import {
  useEffect,
  useId,
  useRef,
  useState,
  type CSSProperties,
  type JSX,
  type KeyboardEvent
} from 'react';
import { useChooserItems, type ChooserItem } from './chooserItems.js';
import { commandOf } from './commands/index.js';
import { hideTab } from './commands/tabs.js';
import { useEditor } from './context.js';
import { Icon } from './icons.js';
import { iconField } from './nodeIcon.js';
import type { Chooser as Choosing } from './ui.js';

/** The maximum number of items listed. The rest are only counted. */
const MAX_ITEMS = 200;

const TITLES = {
  find: 'Find a node',
  add: 'Add a node',
  command: 'Find a command',
  tab: 'Go to tab',
  icon: 'Choose an icon',
  wire: 'Connect the wire to a node'
} as const;

export function Chooser({ choosing }: { choosing: Choosing }): JSX.Element {
  const { ui, actions, scope } = useEditor();
  const flow = useReactFlow();
  const [search, setSearch] = useState('');
  const [at, setAt] = useState(0);
  const list = useId();
  const rows = useRef<HTMLUListElement>(null);
  const matches = useChooserItems(choosing, search);
  const items = matches.slice(0, MAX_ITEMS);
  useEffect(() => {
    rows.current?.querySelector('[aria-selected="true"]')?.scrollIntoView({ block: 'nearest' });
  }, [at, search]);
  const close = (): void => {
    ui.set({ chooser: null });
  };
  const choose = (item: ChooserItem | undefined): void => {
    close();
    if (!item) return;
    if (choosing.kind === 'find') {
      actions.reveal(item.key);
      return;
    }
    if (choosing.kind === 'command') {
      commandOf(item.key).run(scope());
      return;
    }
    if (choosing.kind === 'icon') {
      const icon = item.key === '' ? undefined : iconField(item.key);
      const { selected } = scope().graph;
      actions.change(writer => {
        for (const id of selected) writer.update(id, { icon });
      });
      return;
    }
    if (choosing.kind === 'wire') {
      if (!item.ends) return;
      if ('wire' in choosing.from) actions.rewire(choosing.from.wire, item.ends);
      else actions.wire(item.ends);
      return;
    }
    if (choosing.kind === 'tab') {
      hideTab(scope(), item.key, false);
      ui.set({ tab: item.key, trail: [] });
      return;
    }
    actions.append(item.key, choosing);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    event.stopPropagation();
    if (event.key === 'Escape') close();
    else if (event.key === 'Enter') choose(items[at]);
    else if (event.key === 'ArrowDown') setAt(Math.min(at + 1, items.length - 1));
    else if (event.key === 'ArrowUp') setAt(Math.max(at - 1, 0));
    else return;
    event.preventDefault();
  };
  const title = TITLES[choosing.kind];
  return (
    <div
      className="vgd-chooser"
      role="dialog"
      aria-label={title}
      data-testid="chooser"
      data-kind={choosing.kind}
      style={placeOf(choosing, scope().root, flow.flowToScreenPosition)}
      onBlur={event => {
        if (!event.currentTarget.contains(event.relatedTarget)) close();
      }}
    >
      <label className="vgd-search">
        <Icon name="search" size={14} />
        <input
          autoFocus
          placeholder={title}
          aria-label={title}
          role="combobox"
          aria-expanded="true"
          aria-controls={list}
          aria-activedescendant={items[at] && `${list}-${at}`}
          data-testid="chooser-search"
          value={search}
          onChange={event => {
            setSearch(event.target.value);
            setAt(0);
          }}
          onKeyDown={onKeyDown}
        />
      </label>
      <ul ref={rows} id={list} role="listbox" aria-label={title}>
        {items.map((item, index) => (
          <li
            key={item.key}
            id={`${list}-${index}`}
            role="option"
            aria-selected={index === at}
            style={{ '--vgd-node-color': item.color } as CSSProperties}
            onPointerMove={() => {
              setAt(index); // not on enter, so that scrolling under the mouse selects nothing
            }}
            onPointerDown={event => {
              event.preventDefault();
              choose(item);
            }}
          >
            <span className="vgd-node-icon">
              <Icon name={item.icon} size={14} />
            </span>
            <span>{item.label}</span>
            <small>{item.detail}</small>
          </li>
        ))}
        {items.length === 0 ? <li className="vgd-quiet">No matches.</li> : null}
        {matches.length > MAX_ITEMS ? (
          <li className="vgd-quiet">{matches.length - MAX_ITEMS} more. Type to narrow the list.</li>
        ) : null}
      </ul>
    </div>
  );
}

const WIDTH = 240;
const HEIGHT = 300;

/** Positions the list at the wire's end, inside the stage. `chooser.css` centers other kinds. */
function placeOf(
  choosing: Choosing,
  root: HTMLElement | null,
  toScreen: (point: { x: number; y: number }) => { x: number; y: number }
): CSSProperties {
  if (choosing.kind !== 'add') return {};
  const stage = root?.querySelector('.vgd-stage')?.getBoundingClientRect();
  const point = toScreen(choosing.at);
  const inside = (value: number, size: number, room: number): number =>
    Math.max(8, Math.min(value, size - room - 8));
  return {
    left: inside(point.x - (stage?.left ?? 0), stage?.width ?? 800, WIDTH),
    top: inside(point.y - (stage?.top ?? 0), stage?.height ?? 600, HEIGHT)
  };
}
