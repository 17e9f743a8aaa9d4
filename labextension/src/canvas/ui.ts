/** The editor's UI state: the current tab, open panels, dialogs and view options. */

import { useCallback, useMemo, useState, type ReactNode } from 'react';
import type { Point } from '../model/geometry.js';
import type { JoinInput } from '../model/joinInputs.js';
import type { JsonObject, WireEnds } from '../model/entry.js';
import { NO_FILTER, type DebugFilter } from './debug/filter.js';
import type { NumberedEvent } from '../model/live.js';
import type { Compared } from './history/diffGraph.js';
import { releaseNode } from './focus.js';
import { loadIds, saveIds } from './storage.js';
import type { TestRun } from '../model/pins.js';

/** The pointer tool, which determines what a drag on the empty canvas does. */
export type Tool = 'hand' | 'box' | 'lasso' | 'slice';

/** `form`, or the id of a panel in `panels/index.ts`. */
export type Panel = string;

/** The target of the dialog that sends a message to a node. */
export interface SendTarget {
  readonly node: string;
  /** `press` injects into the running flow. The others start a partial run. */
  readonly part: 'press' | 'this' | 'from';
}

/** The traced message: the one at a node at a given time, or else the next one. */
export interface TracedMessage {
  readonly node: string;
  readonly time: number;
  /** The next one was asked for. */
  readonly isNext?: boolean;
}

/** The subject of keyboard wiring: a node to connect or a wire to reconnect. */
export type Wiring = { readonly node: string } | { readonly wire: WireEnds };

/** A chooser is open: to find a node, a command, or to add a node (perhaps at the end of a wire). */
export type Chooser =
  | { readonly kind: 'find' }
  | { readonly kind: 'command' }
  | { readonly kind: 'tab' }
  | { readonly kind: 'icon' }
  | { readonly kind: 'wire'; readonly from: Wiring }
  | {
      readonly kind: 'add';
      readonly at: Point;
      /** Opened by keyboard: `at` is only a fallback, and the node continues the row. */
      readonly unpointed?: boolean;
      readonly from: { readonly node: string; readonly port: number } | null;
      /** The node that the new one leads to: the wire was drawn from its input. */
      readonly before?: string;
      /** The input of that node, if it is a join. */
      readonly input?: JoinInput | undefined;
      /** The wire that the new node goes into. */
      readonly into?: WireEnds;
    };

/** A dialog is open; the text of an import may have been dropped. */
export type OpenDialog =
  | { readonly kind: 'import'; readonly text: string }
  | { readonly kind: 'export' }
  | { readonly kind: 'feature'; readonly render: (dark: boolean) => ReactNode }
  | { readonly kind: 'cell'; readonly source: string };

/** The kind of target of a context menu. */
export type MenuPlace = 'node' | 'wire' | 'pane' | 'group' | 'tab';

/** The context menu is open, at a point of the editor. */
export interface Menu extends Point {
  readonly place: MenuPlace;
  /** The ID of the clicked node, wire, group or tab. Empty for the pane. */
  readonly target: string;
}

/** Some rows of a node, which the data panel shows in a tab of their own. */
export interface RowsRequest {
  readonly node: string;
  readonly title: string;
  /** The other arguments of `data.view`. */
  readonly view: JsonObject;
}

export interface UiState {
  /** Id of the tab, or of the subflow whose inside is shown. */
  readonly tab: string;
  /** The breadcrumb trail to the open subflow. */
  readonly trail: readonly string[];
  /** The tabs that this user has hidden. */
  readonly hiddenTabs: ReadonlySet<string>;
  readonly panel: Panel | null;
  readonly editing: string | null;
  /** The panel that is shown again when the form closes: the form was opened from its list. */
  readonly list: Panel | null;
  readonly paletteOpen: boolean;
  /** `hidden`: until a node that has data is selected. */
  readonly dataPanel: 'hidden' | 'open' | 'collapsed';
  readonly rows: RowsRequest | null;
  /** Asks the data panel to switch to its Unmatched tab, if the node has one. */
  readonly showsUnmatched: boolean;
  /** The host's panel that shows the data in place of the editor's own. */
  readonly tablePanel: HTMLElement | null;
  /** A form shows its preview in that panel. */
  readonly isPreviewing: boolean;
  readonly minimap: boolean;
  /** A canvas in a notebook fills the window. */
  readonly large: boolean;
  readonly tool: Tool;
  readonly chooser: Chooser | null;
  readonly menu: Menu | null;
  readonly dialog: OpenDialog | null;
  /** Two states of the flow are compared, over the stage. */
  readonly comparing: Compared | null;
  /** The ID of the entry highlighted in the visual diff. */
  readonly showing: string;
  readonly debug: DebugFilter;
  /** The messages shown while the debug panel is paused, or null. */
  readonly frozen: readonly NumberedEvent[] | null;
  readonly testRun: TestRun;
  readonly sendTarget: SendTarget | null;
  readonly followed: TracedMessage | null;
  /** The arrival time of the traced message, by node ID. */
  readonly arrivals: ReadonlyMap<string, string> | null;
  /** Shows rates and latencies below the nodes. */
  readonly figures: boolean;
  /** Colors nodes by their share of execution time. */
  readonly heat: boolean;
  /** Snaps nodes to the grid. */
  readonly snap: boolean;
  /** Shows alignment guides and snaps to them. */
  readonly guides: boolean;
}

/** View options that this browser stores for all flows. */
const STORED = ['snap', 'guides'] as const;
const SWITCHED_OFF = 'switched-off';

export interface Ui extends UiState {
  readonly set: (change: Partial<UiState>) => void;
}

export function useUi(initial: Partial<UiState>): Ui {
  const [state, setState] = useState<UiState>(() => ({
    tab: '',
    trail: [],
    hiddenTabs: loadIds('hidden-tabs'),
    panel: null,
    editing: null,
    list: null,
    paletteOpen: true,
    dataPanel: 'hidden',
    rows: null,
    showsUnmatched: false,
    tablePanel: null,
    isPreviewing: false,
    minimap: false,
    large: false,
    tool: 'hand',
    chooser: null,
    menu: null,
    dialog: null,
    comparing: null,
    showing: '',
    debug: NO_FILTER,
    frozen: null,
    testRun: { playing: false, verdicts: new Map() },
    sendTarget: null,
    followed: null,
    arrivals: null,
    figures: true,
    heat: false,
    ...loadSwitches(),
    ...initial
  }));
  const set = useCallback((change: Partial<UiState>) => {
    if (change.tab !== undefined) releaseNode();
    saveSwitches(change);
    setState(old => ({ ...old, ...change }));
  }, []);
  return useMemo(() => ({ ...state, set }), [state, set]);
}

function loadSwitches(): Pick<UiState, (typeof STORED)[number]> {
  const off = loadIds(SWITCHED_OFF);
  return { snap: !off.has('snap'), guides: !off.has('guides') };
}

function saveSwitches(change: Partial<UiState>): void {
  const changed = STORED.filter(name => change[name] !== undefined);
  if (changed.length === 0) return;
  const others = [...loadIds(SWITCHED_OFF)].filter(name => !changed.some(is => is === name));
  saveIds(SWITCHED_OFF, [...others, ...changed.filter(name => change[name] === false)]);
}
