/** The buttons above the canvas; those that have no room stand in the menu at its end. */

import { useEffect, useState, type JSX } from 'react';
import { CommandButton } from './CommandButton.js';
import { useEditor, useLive } from './context.js';
import { Peers } from './presence/Peers.js';
import { useRovingFocus } from './rovingFocus.js';
import { useFolding } from './toolbar/folding.js';
import { MoreMenu } from './toolbar/MoreMenu.js';
import { commandOf } from './commands/index.js';
import { panelButtons } from './panels/index.js';

/** The first set of buttons, to which features add. */
export const RUN_BUTTONS = ['palette', 'run', 'stop', 'record'].map(id => ({
  id
}));

/** Ids of the other commands that have a button; the sets are separated by gaps. */
const TOOLS: readonly (readonly string[])[] = [
  ['undo', 'redo'],
  ['tool-hand', 'tool-box', 'tool-lasso', 'tool-slice'],
  ['duplicate', 'disable', 'delete'],
  ['layout', 'search', 'list-commands']
];

/** See `ButtonSpec.priority`; the default is 0. */
const PRIORITIES: Readonly<Record<string, number>> = {
  delete: 20,
  search: 30,
  redo: 40,
  undo: 50,
  debug: 60,
  palette: 70
};

function toolbarLayout(): { sets: (readonly string[])[]; panels: string[]; folding: string[] } {
  const first = RUN_BUTTONS.map(({ id }) => id);
  const panels = panelButtons().map(({ id }) => id);
  const priority = (id: string): number => commandOf(id).button?.priority ?? PRIORITIES[id] ?? 0;
  // Among equals, tools that have a key go into the menu first, then panels, then the rest.
  const folding = [...TOOLS.flat(), ...panels.toReversed(), ...first]
    .filter(id => priority(id) < Infinity)
    .sort((one, other) => priority(one) - priority(other));
  return { sets: [first, ...TOOLS], panels, folding };
}

export function Toolbar(): JSX.Element {
  const [{ sets, panels, folding }] = useState(toolbarLayout);
  const roving = useRovingFocus();
  const folded = useFolding(roving.ref, folding);
  const news = useNews();
  const shown = (ids: readonly string[]): readonly string[] =>
    ids.filter(id => !folded.includes(id));
  const inMenu = [...sets, panels].map(ids => ids.filter(id => folded.includes(id)));
  return (
    <div className="vgd-toolbar" role="toolbar" aria-label="Flow" {...roving}>
      {sets
        .map(shown)
        .filter(ids => ids.length > 0)
        .map((ids, index) => (
          <span key={ids[0]} className="vgd-toolset">
            {index > 0 ? <span className="vgd-gap" /> : null}
            {ids.map(id => (
              <CommandButton key={id} id={id} />
            ))}
          </span>
        ))}
      <span className="vgd-spring" />
      <Peers />
      {shown(panels).map(id => (
        <CommandButton key={id} id={id} news={id === 'debug' && news} />
      ))}
      {folded.length > 0 ? (
        <MoreMenu sets={inMenu} news={news && folded.includes('debug')} />
      ) : null}
    </div>
  );
}

/** Messages came since the debug panel was last open. */
function useNews(): boolean {
  const { ui, live } = useEditor();
  const last = useLive(live, store => store.events().at(-1)?.number ?? 0, 'events');
  const [seen, setSeen] = useState(0);
  useEffect(() => {
    if (ui.panel === 'debug') setSeen(last);
  }, [ui.panel, last]);
  return ui.panel !== 'debug' && last > seen;
}
