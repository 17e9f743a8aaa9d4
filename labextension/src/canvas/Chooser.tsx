/** A searchable quick-pick list of nodes, node types, commands, tabs, icons or wire targets. */

import { useReactFlow, useViewportStore } from '@xyflow/react';
import {
  useEffect,
  useId,
  useRef,
  useState,
  type CSSProperties,
  type JSX,
  type KeyboardEvent
} from 'react';
import type { Point } from '../model/geometry.js';
import { overlaps } from '../model/previewSpace.js';
import { searchedFields } from '../model/searchedFields.js';
import { useChooserItems, type ChooserItem } from './chooserItems.js';
import type { Scope } from './commands/command.js';
import { commandOf } from './commands/index.js';
import { hideTab } from './commands/tabs.js';
import { useEditor } from './context.js';
import { Icon } from './icons.js';
import { iconField } from './nodeIcon.js';
import { boxOfNode } from './stage/previews.js';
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
  useViewportStore(({ transform }) => transform); // it follows its node when the view moves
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
      if ('wire' in choosing.from) actions.rewire(choosing.from.wire, item.ends, item.input);
      else actions.wire(item.ends, item.input);
      return;
    }
    if (choosing.kind === 'tab') {
      hideTab(scope(), item.key, false);
      ui.set({ tab: item.key, trail: [] });
      return;
    }
    const type = scope().palette.get(item.key);
    const fields = type && searchedFields(type, search);
    actions.append(item.key, { ...choosing, fields, search });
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
      style={placeOf(choosing, scope(), flow.flowToScreenPosition)}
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

const [WIDTH, HEIGHT, MARGIN] = [240, 300, 8];

/** Positions the list at the wire's end, but never over its node. `chooser.css` centers other kinds. */
function placeOf(
  choosing: Choosing,
  { root, graph }: Scope,
  toScreen: (point: Point) => Point
): CSSProperties {
  const area = root?.querySelector('.vgd-main')?.getBoundingClientRect();
  if (choosing.kind !== 'add' || !area) return {};
  const local = (point: Point): Point => {
    const { x, y } = toScreen(point);
    return { x: x - area.left, y: y - area.top };
  };
  const inside = (value: number, room: number): number =>
    Math.max(MARGIN, Math.min(value, room - MARGIN));
  const at = local(choosing.at);
  const [left, top] = [inside(at.x, area.width - WIDTH), inside(at.y, area.height - HEIGHT)];
  const id = choosing.from?.node ?? choosing.before ?? choosing.into?.source;
  const node = graph.nodes.find(each => each.id === id);
  if (!node) return { left, top };
  const box = boxOfNode(node);
  const [start, end] = [local(box), local({ x: box.x + box.w, y: box.y + box.h })];
  const own = { ...start, w: end.x - start.x, h: end.y - start.y };
  if (!overlaps(own, { x: left, y: top, w: WIDTH, h: HEIGHT })) return { left, top };
  if (end.x + WIDTH + 2 * MARGIN <= area.width) return { left: end.x + MARGIN, top };
  const [above, below] = [start.y - 2 * MARGIN, area.height - end.y - 2 * MARGIN];
  if (Math.max(above, below) < HEIGHT && start.x >= WIDTH + 2 * MARGIN) {
    return { left: start.x - WIDTH - MARGIN, top };
  }
  return below >= above
    ? { left, top: end.y + MARGIN, maxHeight: below }
    : { left, top: 'auto', bottom: area.height - start.y + MARGIN, maxHeight: above };
}
