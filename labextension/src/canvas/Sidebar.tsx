/** The panel at the right: a form, or one of the panels of `panels/`. Its left edge can be dragged. */

import { useState, type CSSProperties, type JSX } from 'react';
import { useEditor, useSnapshot } from './context.js';
import { useStoredDrafts } from './form/drafts.js';
import { FormStack } from './form/FormStack.js';
import type { Graph } from './graph.js';
import { Icon } from './icons.js';
import { BODIES } from './panels/bodies.js';
import { PANELS } from './panels/index.js';
import type { Panel } from './ui.js';
import { rememberedIds, rememberIds } from './remembered.js';

export function Sidebar({ graph }: { graph: Graph }): JSX.Element | null {
  const { ui, store, palette } = useEditor();
  const { byId } = useSnapshot(store);
  const usual = useSidebarWidth('sidebar-width', 370);
  const forTables = useSidebarWidth('table-form-width', 500);
  useStoredDrafts();
  if (!ui.panel) return null;
  const editing = ui.editing ? byId.get(ui.editing) : undefined;
  const panel = PANELS.find(({ id }) => id === ui.panel);
  const Body = panel && BODIES[panel.id];
  const type = palette.get(editing?.type ?? '');
  const [width, setWidth] = !panel && type?.previews ? forTables : usual;
  const kind =
    type?.label ?? (editing?.type.startsWith('subflow:') ? 'subflow node' : editing?.type);
  const title = (panel?.family ? panel.label : panel?.title) ?? (kind ? `Edit ${kind}` : 'Edit');
  return (
    <aside
      className="vgd-sidebar"
      aria-label={title}
      data-testid="sidebar"
      style={{ '--vgd-sidebar-width': `${width}px` } as CSSProperties}
    >
      <SidebarEdge width={width} onWidth={setWidth} />
      <header className="vgd-panel-head">
        {panel?.family ? (
          <Family family={panel.family} shown={panel.id} />
        ) : (
          <h2>
            {!panel && type ? (
              <span
                className="vgd-node-icon vgd-panel-icon"
                style={{ '--vgd-node-color': type.color } as CSSProperties}
              >
                <Icon name={type.icon} size={14} />
              </span>
            ) : null}
            {title}
          </h2>
        )}
        <button
          type="button"
          className="vgd-tool"
          title="Close"
          aria-label="Close the panel"
          data-testid="sidebar-close"
          onClick={() => {
            ui.set({ panel: null, editing: null });
          }}
        >
          <Icon name="close" size={14} />
        </button>
      </header>
      {Body ? <Body graph={graph} /> : null}
      {!panel && editing ? <FormStack key={editing.id} entry={editing} /> : null}
      {!panel && !editing ? <p className="vgd-quiet">This node no longer exists.</p> : null}
    </aside>
  );
}

/** Panels that belong together, as tabs. */
function Family({ family, shown }: { family: string; shown: Panel }): JSX.Element {
  const { ui } = useEditor();
  return (
    <div className="vgd-panel-tabs" role="tablist" aria-label="Panels">
      {PANELS.filter(panel => panel.family === family).map(({ id, title, label, icon }) => (
        <button
          key={id}
          type="button"
          role="tab"
          aria-selected={id === shown}
          title={label}
          data-testid={`panel-${id}`}
          onClick={() => {
            ui.set({ panel: id });
          }}
        >
          <Icon name={icon} size={14} />
          <span>{title}</span>
        </button>
      ))}
    </div>
  );
}

// The left edge of the side panel: dragged, or moved by the arrow keys, it changes the width.

const LEAST = 260;
const MOST = 900;
const STEP = 20;

/** A width that is remembered under a key. */
function useSidebarWidth(key: string, usual: number): readonly [number, (width: number) => void] {
  const [width, setWidth] = useState(() => Number([...rememberedIds(key)][0]) || usual);
  const set = (next: number): void => {
    const fitting = Math.max(LEAST, Math.min(MOST, Math.round(next)));
    setWidth(fitting);
    rememberIds(key, [String(fitting)]);
  };
  return [width, set];
}

function SidebarEdge(props: {
  readonly width: number;
  readonly onWidth: (width: number) => void;
}): JSX.Element {
  const { width, onWidth } = props;
  return (
    <div
      className="vgd-sidebar-edge"
      role="separator"
      aria-orientation="vertical"
      aria-label="Width of the panel"
      aria-valuenow={width}
      aria-valuemin={LEAST}
      aria-valuemax={MOST}
      tabIndex={0}
      onPointerDown={event => {
        event.preventDefault();
        event.currentTarget.setPointerCapture(event.pointerId);
      }}
      onPointerMove={event => {
        if (!event.currentTarget.hasPointerCapture(event.pointerId)) return;
        onWidth(width - event.movementX);
      }}
      onKeyDown={event => {
        const step = { ArrowLeft: STEP, ArrowRight: -STEP }[event.key];
        if (step === undefined) return;
        event.preventDefault();
        event.stopPropagation();
        onWidth(width + step);
      }}
    />
  );
}
