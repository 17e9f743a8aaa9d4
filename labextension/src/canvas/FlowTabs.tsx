/** The tab bar, which switches, adds, renames, reorders and deletes tabs. */

import { useEffect, useRef, useState, type DragEvent, type JSX } from 'react';
import { isTab, labelOf, type Entry } from '../model/entry.js';
import { isSubflow } from '../model/subflows.js';
import { moveTab } from '../model/tabs.js';
import { commandOf } from './commands/index.js';
import { deleteTab } from './commands/tabs.js';
import { useEditor, useLive, useSnapshot } from './context.js';
import { EngineBadge, engineText } from './EngineBadge.js';
import { Icon } from './icons.js';
import { ChangesBar } from './changes/ChangesBar.js';
import { leaveInput } from './focus.js';
import { openMenu } from './menu/openMenu.js';
import { FreshnessNote } from './overlay/Freshness.js';
import { RunState } from './RunState.js';

const TAB_MIME = 'application/x-vgd-tab';

/** @param props.isFloating It lies over a corner of the stage, and the toolbar has the run's state. */
export function FlowTabs({ isFloating }: { readonly isFloating: boolean }): JSX.Element {
  const { store, ui, scope, host } = useEditor();
  const { entries, byId } = useSnapshot(store);
  const strip = useRef<HTMLDivElement>(null);
  const all = entries.filter(isTab);
  const tabs = all.filter(({ id }) => !ui.hiddenTabs.has(id) || id === ui.tab);
  const shown = byId.get(ui.tab);
  const subflow = shown && isSubflow(shown) ? shown : undefined;
  useEffect(() => {
    const current = strip.current?.querySelector('[data-current="true"]');
    current?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  }, [ui.tab]);
  const run = (id: string) => () => {
    commandOf(id).run(scope());
  };
  return (
    <div className="vgd-tabs" data-floating={isFloating}>
      <div
        ref={strip}
        className="vgd-tab-strip"
        {...(shown ? { role: 'tablist', 'aria-label': 'Flow tabs' } : {})}
        onWheel={event => {
          event.currentTarget.scrollLeft += event.deltaY;
        }}
      >
        {tabs.map(tab => (
          <Tab key={tab.id} tab={tab} only={all.length === 1} hasIcon={isFloating} />
        ))}
        {subflow ? <Tab key={subflow.id} tab={subflow} only /> : null}
      </div>
      <button
        type="button"
        className="vgd-tab-add"
        title="Add tab"
        aria-label="Add tab"
        data-testid="tab-add"
        hidden={Boolean(host.readOnly)}
        onClick={run('add-tab')}
      >
        <Icon name="plus" size={13} />
      </button>
      <button
        type="button"
        className="vgd-tab-add"
        title={
          all.length > tabs.length
            ? `Go to tab (${all.length - tabs.length} hidden)`
            : 'Go to tab or subflow'
        }
        aria-label="Go to tab or subflow"
        data-testid="tab-list"
        hidden={isFloating}
        onClick={run('list-tabs')}
      >
        <Icon name="down" size={13} />
      </button>
      <span className="vgd-spring" />
      {isFloating ? null : <FlowState hasCounts />}
    </div>
  );
}

export function FlowState({ hasCounts = false }): JSX.Element {
  return (
    <>
      <ChangesBar />
      <EngineBadge />
      <FreshnessNote />
      <RunState hasCounts={hasCounts} />
    </>
  );
}

function Tab({
  tab,
  only,
  hasIcon
}: {
  tab: Entry;
  only: boolean;
  hasIcon?: boolean;
}): JSX.Element {
  const { ui, actions, scope, store, live } = useEditor();
  const engine = useLive(live, known => known.engines(), 'engines').get(tab.id);
  const [draft, setDraft] = useState<string | null>(null);
  const [side, setSide] = useState<'before' | 'after' | null>(null);
  const label = labelOf(tab);
  const current = ui.tab === tab.id;
  const off = tab['disabled'] === true;
  const locked = tab['locked'] === true;
  const finish = (): void => {
    const name = draft?.trim();
    if (name && name !== label) actions.renameTab(tab.id, name);
    setDraft(null);
  };
  if (draft !== null) {
    return (
      <input
        className="vgd-tab-name"
        aria-label="Tab name"
        data-testid={`tab-name-${tab.id}`}
        value={draft}
        autoFocus
        onChange={event => {
          setDraft(event.target.value);
        }}
        onBlur={finish}
        onKeyDown={event => {
          event.stopPropagation();
          if (event.key === 'Enter') leaveInput(event.currentTarget, finish);
          if (event.key === 'Escape') {
            leaveInput(event.currentTarget, () => {
              setDraft(null);
            });
          }
        }}
      />
    );
  }
  const onDragOver = (event: DragEvent<HTMLElement>): void => {
    if (!event.dataTransfer.types.includes(TAB_MIME)) return;
    event.preventDefault();
    const box = event.currentTarget.getBoundingClientRect();
    setSide(event.clientX < box.left + box.width / 2 ? 'before' : 'after');
  };
  const onDrop = (event: DragEvent<HTMLElement>): void => {
    const moved = event.dataTransfer.getData(TAB_MIME);
    setSide(null);
    if (!moved || moved === tab.id) return;
    event.preventDefault();
    const tabs = scope().snapshot.entries.filter(isTab);
    const at = tabs.findIndex(({ id }) => id === tab.id);
    const before = side === 'before' ? tab.id : (tabs[at + 1]?.id ?? null);
    if (before === moved) return;
    store.change(writer => {
      moveTab(writer, moved, before);
    });
  };
  return (
    <span
      className={`vgd-tab${off ? ' vgd-off' : ''}`}
      data-current={current}
      data-drop={side}
      draggable={isTab(tab)}
      onDragStart={event => {
        event.dataTransfer.setData(TAB_MIME, tab.id);
        event.dataTransfer.effectAllowed = 'move';
      }}
      onDragOver={onDragOver}
      onDragLeave={() => {
        setSide(null);
      }}
      onDrop={onDrop}
      onContextMenu={event => {
        ui.set({ tab: tab.id });
        openMenu(event, ui, 'tab', tab.id);
      }}
    >
      <button
        type="button"
        role="tab"
        aria-selected={current}
        title={[
          label,
          'Double-click to rename',
          engine ? engineText(engine) : '',
          off ? 'This tab is disabled. Its nodes do not run.' : '',
          locked ? 'This tab is locked.' : ''
        ]
          .filter(Boolean)
          .join('\n')}
        data-testid={`tab-${tab.id}`}
        onClick={() => {
          ui.set({ tab: tab.id, trail: [] });
        }}
        onDoubleClick={() => {
          setDraft(label);
        }}
        onKeyDown={event => {
          if (event.key === 'F2') setDraft(label);
        }}
      >
        {hasIcon ? <Icon name="file" size={13} /> : null}
        {isSubflow(tab) ? <Icon name="subflow" size={13} /> : null}
        {off ? <Icon name="power" size={12} /> : null}
        {locked ? <Icon name="lock" size={12} /> : null}
        <span>{label}</span>
      </button>
      {current && !only && !locked ? (
        <button
          type="button"
          className="vgd-tab-close"
          title="Delete tab and its nodes"
          tabIndex={-1} // a list of tabs has nothing but tabs for a screen reader; the menu deletes, too
          aria-hidden="true"
          data-testid={`tab-close-${tab.id}`}
          onClick={() => {
            deleteTab(scope(), tab.id);
          }}
        >
          <Icon name="close" size={11} />
        </button>
      ) : null}
    </span>
  );
}
