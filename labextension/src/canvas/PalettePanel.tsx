/** The palette: searchable node types by category, after the favorite, usual and recent ones. */

import { memo, useMemo, useState, type JSX, type KeyboardEvent } from 'react';
import { isPlaced } from '../model/entry.js';
import { categories, type NodeType } from '../model/palette.js';
import { ranked } from '../model/ranking.js';
import { byCommonUse, USUAL } from '../model/suggestions.js';
import { isTableFlow } from '../model/tableTypes.js';
import { useServices, useSnapshot } from './context.js';
import { Icon } from './icons.js';
import { NotebookTables } from './palette/NotebookTables.js';
import { PaletteItem } from './palette/PaletteItem.js';
import { usePreferences } from './palette/preferences.js';
import { useRovingFocus } from './rovingFocus.js';
import { loadIds, saveIds } from './storage.js';
import { renderSlot, SLOTS } from './slots.js';

const CLOSED = 'palette-closed';
/** The sections that the user has opened or closed in table flows, where most start closed. */
const TOGGLED = 'palette-toggled-tables';
const FAVORITES = 'favorites';
const RECENT = 'recently used';
const FIRST = 'usual steps';
const TABLE_SECTIONS = ['sources', 'steps', 'outputs'];

/** Estimates the height of a section that has not been in view, and so has no layout. */
const ROW_HEIGHT = 35;

/** The section of a type in a table flow, or an empty string if it stays in its category. */
function tableSection({ previews, tags }: NodeType): string {
  if (!previews) return '';
  if (tags.includes('input')) return 'sources';
  return tags.includes('output') ? 'outputs' : 'steps';
}

export const PalettePanel = memo(function PalettePanel(): JSX.Element {
  const { palette, actions, store } = useServices();
  const { entries } = useSnapshot(store);
  const [search, setSearch] = useState('');
  const forTables = useMemo(() => isTableFlow(entries, palette), [entries, palette]);
  const [stored, setStored] = useState(() => ({
    [CLOSED]: loadIds(CLOSED),
    [TOGGLED]: loadIds(TOGGLED)
  }));
  const storageKey = forTables ? TOGGLED : CLOSED;
  const toggled = stored[storageKey];
  const { favourites, recent } = usePreferences();
  const roving = useRovingFocus(1);
  const matches = useMemo(
    () => (search.trim() ? ranked(palette, search, forTables) : null),
    [palette, search, forTables]
  );
  const sections = useMemo(() => {
    const known = (ids: Iterable<string>): NodeType[] =>
      [...ids].flatMap(id => palette.get(id) ?? []).filter(type => !type.config);
    const groups = categories(palette, entries);
    const all = groups.flatMap(({ types }) => types);
    const inSection = (types: readonly NodeType[], name: string): NodeType[] =>
      byCommonUse(types.filter(type => (forTables ? tableSection(type) : '') === name));
    return [
      { name: FAVORITES, types: known(favourites) },
      ...TABLE_SECTIONS.map(name => ({ name, types: inSection(all, name) })),
      { name: FIRST, types: entries.some(isPlaced) ? [] : known(USUAL) },
      { name: RECENT, types: known(recent) },
      ...groups.map(({ name, types }) => ({ name, types: inSection(types, '') }))
    ].filter(({ types }) => types.length > 0);
  }, [palette, entries, favourites, recent, forTables]);
  const toggle = (name: string): void => {
    const next = new Set(toggled);
    if (!next.delete(name)) next.add(name);
    setStored({ ...stored, [storageKey]: next });
    saveIds(storageKey, next);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === 'Enter' && matches?.[0]) {
      event.preventDefault(); // the key would submit the form that opens
      event.stopPropagation();
      actions.append(matches[0].type);
    } else if (event.key === 'ArrowDown') {
      event.preventDefault();
      const panel = event.currentTarget.closest('.vgd-palette');
      panel?.querySelector<HTMLElement>('.vgd-palette-item')?.focus();
    }
  };
  return (
    <aside className="vgd-palette" aria-label="Palette" data-testid="palette">
      <label className="vgd-search">
        <Icon name="search" size={14} />
        <input
          type="search"
          placeholder="Search nodes"
          aria-label="Search nodes"
          data-testid="palette-search"
          value={search}
          onKeyDown={onKeyDown}
          onChange={event => {
            setSearch(event.target.value);
          }}
        />
      </label>
      <div className="vgd-palette-list" {...roving}>
        <NotebookTables search={search} />
        {matches
          ? matches.map((type, index) => (
              <PaletteItem key={type.type} type={type} place="" first={index === 0} />
            ))
          : sections.map(({ name, types }) => {
              const startsOpen = !forTables || [FAVORITES, ...TABLE_SECTIONS].includes(name);
              const open = startsOpen !== toggled.has(name);
              const height = ROW_HEIGHT * (open ? types.length + 1 : 1);
              return (
                <section key={name} style={{ containIntrinsicHeight: `auto ${height}px` }}>
                  <button
                    type="button"
                    className="vgd-category"
                    aria-expanded={open}
                    data-testid={`category-${name}`}
                    onClick={() => {
                      toggle(name);
                    }}
                  >
                    <Icon name={open ? 'down' : 'right'} size={12} />
                    {name}
                    <small>{types.length}</small>
                  </button>
                  {open
                    ? types.map(type => (
                        <PaletteItem
                          key={type.type}
                          type={type}
                          place={[FAVORITES, FIRST, RECENT].includes(name) ? `${name}-` : ''}
                          first={false}
                        />
                      ))
                    : null}
                </section>
              );
            })}
        {matches?.length === 0 || palette.size === 0 ? (
          <p className="vgd-quiet">
            {palette.size === 0 ? 'Loading node types…' : `No nodes match “${search}”.`}
          </p>
        ) : null}
      </div>
      {renderSlot(SLOTS.paletteFooters, {})}
    </aside>
  );
});
