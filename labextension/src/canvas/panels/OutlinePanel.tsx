/**
 * The Outline panel: the flow as a tree, with problems and run status. Its keyboard handling
 * follows the WAI-ARIA Authoring Practices, "Tree View Pattern".
 */

import {
  useEffect,
  useId,
  useMemo,
  useState,
  type CSSProperties,
  type JSX,
  type KeyboardEvent
} from 'react';
import { tabOf, type Entry } from '../../model/entry.js';
import type { ProblemNote } from '../../model/frames.js';
import { groupOf } from '../../model/groups.js';
import { outlineOf, rowsOf, type OutlineRow } from '../../model/outline.js';
import { causesOf } from '../../model/problems.js';
import { useEditor, useLive, useSnapshot } from '../context.js';
import { VirtualList } from '../debug/VirtualList.js';
import type { Graph } from '../graph.js';
import { loadIds, saveIds } from '../storage.js';
import { Icon } from '../icons.js';
import { countText } from '../overlay/format.js';

const FOLDED = 'outline-folded';

export function OutlinePanel({ graph }: { readonly graph: Graph }): JSX.Element {
  const { store, palette, live, actions, ui } = useEditor();
  const { entries, byId } = useSnapshot(store);
  const [search, setSearch] = useState('');
  const [folded, setFolded] = useState(() => loadIds(FOLDED));
  const listId = useId();
  const tree = useMemo(() => outlineOf(entries, palette), [entries, palette]);
  const rows = useMemo(() => rowsOf(tree, folded, search), [tree, folded, search]);
  const keys = useMemo(() => rows.map((_row, index) => index), [rows]);
  const problems = useLive(live, view => view.state().problems, 'state');
  const problemCounts = useMemo(() => countWithin(problems, byId), [problems, byId]);
  const [first = ui.tab] = graph.selected;
  const [active, setActive] = useState(first);
  useEffect(() => {
    setActive(first); // follow the canvas selection
  }, [first]);
  const at = rows.findIndex(({ branch }) => branch.id === active);

  const fold = (id: string, closed: boolean): void => {
    const next = new Set(folded);
    if (closed) next.add(id);
    else next.delete(id);
    setFolded(next);
    saveIds(FOLDED, next);
  };
  const choose = (row: OutlineRow | undefined): void => {
    if (row) setActive(row.branch.id);
  };
  const goTo = ({ branch, expanded }: OutlineRow, add = false): void => {
    setActive(branch.id);
    if (!branch.entry) fold(branch.id, expanded === true);
    else if (add && graph.nodes.some(({ id }) => id === branch.id)) {
      const others = [...graph.selected].filter(id => id !== branch.id);
      graph.select(graph.selected.has(branch.id) ? others : [...others, branch.id]);
    } else actions.goTo(branch.id);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const row = rows[at];
    const handlers: Readonly<Record<string, () => void>> = {
      ArrowDown: () => {
        choose(rows[at + 1]);
      },
      ArrowUp: () => {
        choose(rows[at - 1]);
      },
      Home: () => {
        choose(rows[0]);
      },
      End: () => {
        choose(rows.at(-1));
      },
      ArrowRight: () => {
        if (row?.expanded === false) fold(row.branch.id, false);
        else if (row?.expanded) choose(rows[at + 1]);
      },
      ArrowLeft: () => {
        if (row?.expanded && !search) fold(row.branch.id, true);
        else choose(rows.find(({ branch }) => branch.id === row?.parent));
      },
      Enter: () => {
        if (row?.branch.entry) actions.open(row.branch.id);
        else if (row) goTo(row);
      },
      ' ': () => {
        if (row) goTo(row);
      }
    };
    const typed = event.key.length === 1 && event.key !== ' ' ? event.key.toLowerCase() : '';
    if (typed) {
      const begins = ({ branch }: OutlineRow): boolean =>
        branch.label.toLowerCase().startsWith(typed);
      choose(rows.slice(at + 1).find(begins) ?? rows.find(begins));
    } else if (!handlers[event.key]) return;
    handlers[event.key]?.();
    event.preventDefault();
    event.stopPropagation();
  };
  return (
    <>
      <div className="vgd-outline-search" role="search">
        <input
          type="search"
          placeholder="Search by name, type, or ID"
          aria-label="Search outline"
          data-testid="outline-search"
          value={search}
          onChange={event => {
            setSearch(event.target.value);
          }}
          onKeyDown={event => {
            if (event.key !== 'ArrowDown') return;
            event.preventDefault();
            if (at < 0) choose(rows[0]);
            const panel = event.currentTarget.closest('.vgd-sidebar');
            panel?.querySelector<HTMLElement>('[role="tree"]')?.focus();
          }}
        />
      </div>
      <VirtualList
        keys={keys}
        role="tree"
        label="Flow outline"
        testId="outline"
        rowHeight={ROW_HEIGHT}
        reveal={at < 0 ? undefined : at}
        attributes={{
          'aria-multiselectable': true,
          onKeyDown,
          ...(at < 0 ? {} : { 'aria-activedescendant': `${listId}-${at}` })
        }}
        render={index => {
          const row = rows[index];
          if (!row) return null;
          const { branch, expanded } = row;
          return (
            <Row
              row={row}
              id={`${listId}-${index}`}
              active={index === at}
              selected={graph.selected.has(branch.id) || branch.id === ui.tab}
              problems={problemCounts.get(branch.id)}
              onFold={() => {
                fold(branch.id, expanded === true);
              }}
              onGo={add => {
                goTo(row, add);
              }}
            />
          );
        }}
      >
        {rows.length === 0 ? (
          <p className="vgd-quiet">
            {search ? `No results for “${search}”.` : 'The flow is empty.'}
          </p>
        ) : null}
      </VirtualList>
    </>
  );
}

/** Counts the errors, or else the warnings, of each node, group and tab. */
function countWithin(
  problems: readonly ProblemNote[],
  byId: ReadonlyMap<string, Entry>
): ReadonlyMap<string, ProblemCount> {
  const counts = new Map<string, ProblemCount>();
  for (const { severity, places } of causesOf(problems)) {
    const ids = places.flatMap(({ node }) => [...withAncestors(node, byId)]);
    for (const id of new Set(ids)) {
      const known = counts.get(id);
      if (known?.severity === severity) counts.set(id, { severity, count: known.count + 1 });
      else if (!known) counts.set(id, { severity, count: 1 }); // errors come first
    }
  }
  return counts;
}

/** A node, its groups, and its tab or subflow. */
function withAncestors(node: string, byId: ReadonlyMap<string, Entry>): ReadonlySet<string> {
  const ids = new Set<string>();
  let entry = byId.get(node);
  while (entry && !ids.has(entry.id)) {
    ids.add(entry.id);
    entry = byId.get(groupOf(entry) || tabOf(entry));
  }
  return ids;
}

// One row of the outline.

/** Must match `outline.css`. */
const ROW_HEIGHT = 26;

/** Icons for entries that have no node type. */
const ICONS: Readonly<Record<string, string>> = {
  tab: 'file',
  group: 'group',
  subflow: 'subflow',
  comment: 'comment'
};

/** The problem count of a node, group or tab. */
interface ProblemCount {
  readonly severity: 'error' | 'warning';
  readonly count: number;
}

function Row(props: {
  readonly row: OutlineRow;
  readonly id: string;
  readonly active: boolean;
  readonly selected: boolean;
  readonly problems: ProblemCount | undefined;
  readonly onFold: () => void;
  /** With `add`, extends the selection. */
  readonly onGo: (add: boolean) => void;
}): JSX.Element {
  const { row, id, active, selected, problems, onFold, onGo } = props;
  const { branch, level, expanded, place, siblings } = row;
  const { palette, actions } = useEditor();
  const { entry, label, disabled } = branch;
  const type = palette.get(entry?.type ?? '');
  return (
    <div
      id={id}
      role="treeitem"
      aria-level={level}
      aria-posinset={place}
      aria-setsize={siblings}
      aria-selected={selected}
      {...(expanded === undefined ? {} : { 'aria-expanded': expanded })}
      className="vgd-outline-row"
      data-active={active}
      data-disabled={disabled}
      data-section={entry === null}
      data-testid={`outline-${branch.id}`}
      style={{ '--vgd-level': level, '--vgd-node-color': type?.color } as CSSProperties}
      title={entry ? `${label} (${type?.label ?? entry.type})` : label}
      onClick={event => {
        onGo(event.ctrlKey || event.metaKey || event.shiftKey);
      }}
      onDoubleClick={() => {
        if (entry) actions.open(entry.id);
      }}
    >
      <span
        className="vgd-outline-fold"
        aria-hidden
        onClick={event => {
          event.stopPropagation();
          if (expanded !== undefined) onFold();
        }}
      >
        {expanded === undefined ? null : <Icon name={expanded ? 'down' : 'right'} size={11} />}
      </span>
      {entry ? (
        <span className={type ? 'vgd-node-icon' : 'vgd-outline-icon'}>
          <Icon name={type?.icon ?? ICONS[entry.type] ?? 'unknown'} size={12} />
        </span>
      ) : null}
      <span className="vgd-outline-label">{label}</span>
      {disabled ? <small>disabled</small> : null}
      {entry ? <Running id={entry.id} /> : null}
      {problems ? (
        <span
          className="vgd-outline-problems"
          data-severity={problems.severity}
          title={problemText(problems)}
        >
          {problems.count}
        </span>
      ) : null}
    </div>
  );
}

function problemText({ severity, count }: ProblemCount): string {
  const word = severity === 'error' ? 'problem' : 'warning';
  return `${count} ${word}${count === 1 ? '' : 's'}`;
}

/** A node's status, error count and message count. */
function Running({ id }: { readonly id: string }): JSX.Element {
  const { live } = useEditor();
  const node = useLive(live, store => store.node(id), `node:${id}`);
  const count = Math.max(
    node.received,
    node.sent.reduce((sum, sent) => sum + sent, 0)
  );
  const { status, errors } = node;
  return (
    <>
      {status ? (
        <span className="vgd-outline-status" title={status.text}>
          <i className={`vgd-mark vgd-mark-${status.shape || 'dot'}`} data-fill={status.fill} />
          {status.text}
        </span>
      ) : null}
      {errors > 0 ? (
        <span className="vgd-outline-errors" title={errors === 1 ? '1 error' : `${errors} errors`}>
          {countText(errors)}
        </span>
      ) : null}
      {count > 0 ? (
        <span className="vgd-outline-count" title={count === 1 ? '1 message' : `${count} messages`}>
          {countText(count)}
        </span>
      ) : null}
    </>
  );
}
