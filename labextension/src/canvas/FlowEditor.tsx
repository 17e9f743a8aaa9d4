/**
 * The root component of the editor: toolbar, palette, stage, panels and dialogs. Every host renders
 * it. It creates the editor's context, and passes the commands to the host.
 */

import { ReactFlowProvider } from '@xyflow/react';
import {
  useCallback,
  useEffect,
  useLayoutEffect,
  useMemo,
  useRef,
  type ComponentType,
  type JSX,
  type ReactNode
} from 'react';
import { isPlaced, isTab, tabOf, type Entry } from '../model/entry.js';
import type { FlowStore } from '../model/flow.js';
import type { LiveStore } from '../model/live.js';
import type { Palette } from '../model/palette.js';
import { isSubflow } from '../model/subflows.js';
import { useActions } from './actions.js';
import { BrokenFlow } from './BrokenFlow.js';
import { Chooser } from './Chooser.js';
import { CodeOverlay } from './code/CodeOverlay.js';
import { isEnabled, labelOf, type Scope } from './commands/command.js';
import { commandOf } from './commands/index.js';
import { EditorContext, ServicesContext, useSnapshot } from './context.js';
import { DataPanel } from './data/DataPanel.js';
import { InTablePanel } from './data/InTablePanel.js';
import { ExportDialog } from './dialog/ExportDialog.js';
import { ImportDialog } from './dialog/ImportDialog.js';
import { FlowTabs } from './FlowTabs.js';
import { hasPreview, usePlacement } from './form/placement.js';
import { useGraph } from './graph.js';
import type { Host } from './host.js';
import { Comparison } from './history/Comparison.js';
import { Conflicts } from './history/Conflicts.js';
import { CellDialog } from './changes/CellDialog.js';
import { ChangesComparison } from './changes/ChangesComparison.js';
import { OverrideList } from './changes/Overrides.js';
import { focusAfter, useFocusRecovery } from './focus.js';
import { ContextMenu } from './menu/ContextMenu.js';
import { useLongPress } from './menu/useLongPress.js';
import { Messages } from './Notices.js';
import { PalettePanel } from './PalettePanel.js';
import { SendMessage } from './watch/SendMessage.js';
import { PausedBanner } from './watch/PausedBanner.js';
import { RunCounts } from './RunState.js';
import { handleKey } from './shortcuts.js';
import { Sidebar } from './Sidebar.js';
import { Memoized } from './stable.js';
import { Stage } from './Stage.js';
import { SubflowBar } from './subflow/SubflowBar.js';
import { useFullPalette } from './subflow/usePalette.js';
import { Toolbar } from './Toolbar.js';
import { ViewTools } from './ViewTools.js';
import { clipboardHandlers } from './useClipboard.js';
import { RoutesContext, useDirection, useRoutes, useTidyStore } from './useTidyStore.js';
import { useUi, type UiState } from './ui.js';
import { offerKey } from './unusedKeys.js';
import { renderSlot, SLOTS } from './slots.js';

export interface FlowEditorProps {
  readonly store: FlowStore;
  readonly live: LiveStore;
  readonly palette: Palette;
  readonly host: Host;
  readonly dark: boolean;
  readonly initial?: Partial<UiState>;
  /** A panel outside the editor that shows the selected node's data and the previews of forms. */
  readonly tablePanel?: HTMLElement | null;
  /** Starter content for an empty tab. */
  readonly starters?: ReactNode;
  /** Takes the place of the toolbar and the tabs. */
  readonly bar?: ReactNode;
  /** The node that is selected at first, and whenever this changes. */
  readonly selected?: string;
  /** Called with the selected node's ID, which is empty unless exactly one is selected. */
  readonly onSelect?: (id: string) => void;
  /** Called when the view state changes, so that the host can restore it later. */
  readonly onView?: (view: Partial<UiState>) => void;
  /** Passes the commands to a host with a command palette, and null on unmount. */
  readonly onCommands?: (commands: CommandRunner | null) => void;
}

export interface ViewerProps extends FlowEditorProps {
  readonly Editor: ComponentType<FlowEditorProps>;
}

/** Features add these to show a document that is no flow, by giving the editor other props. */
export interface Viewer {
  readonly appliesTo: (entries: readonly Entry[]) => boolean;
  readonly View: ComponentType<ViewerProps>;
}

export const VIEWERS: Viewer[] = [];

/** The element around a canvas in a notebook: JupyterLab's palette finds its commands there. */
export interface CanvasBox extends HTMLElement {
  vgdCommands?: CommandRunner | null;
}

/** Modifier keys, which must propagate because React Flow listens for them on the document. */
const HELD: ReadonlySet<string> = new Set(['Control', 'Meta', 'Shift', 'Alt', ' ']);

/** The commands of `commands/`, as a host calls them. */
export interface CommandRunner {
  /** The current label. For a toggle, it names the next action. */
  label(id: string): string;
  isEnabled(id: string): boolean;
  isToggled(id: string): boolean;
  run(id: string): void;
}

export function FlowEditor(props: FlowEditorProps): JSX.Element {
  const { broken, entries } = useSnapshot(props.store);
  if (broken !== null) return <BrokenFlow text={broken} host={props.host} dark={props.dark} />;
  const View = VIEWERS.find(({ appliesTo }) => appliesTo(entries))?.View;
  return (
    <ReactFlowProvider>
      {View ? <View {...props} Editor={Inner} /> : <Inner {...props} />}
    </ReactFlowProvider>
  );
}

function Inner(props: FlowEditorProps): JSX.Element {
  const { live, host, dark, initial, onView, onCommands } = props;
  const store = useTidyStore(props);
  const routes = useRoutes(store);
  const snapshot = useSnapshot(store);
  const palette = useFullPalette(props.palette, snapshot.entries);
  const ui = useUi(initial ?? {});
  const root = useRef<HTMLDivElement>(null);
  useDirection(root, store, host);
  useLongPress(root);
  const focusHandlers = useFocusRecovery(root);
  const tab = currentTab(snapshot.entries, ui.tab);
  const graph = useGraph(store, snapshot, palette, tab);
  graph.guides.enabled = ui.guides;
  const tablePanel = ui.large ? null : (props.tablePanel ?? null); // the editor would cover it
  const view = useMemo(() => ({ ...ui, tab, tablePanel }), [ui, tab, tablePanel]);
  const locked = snapshot.byId.get(tab)?.['locked'] === true;
  const parts = { locked, store, snapshot, palette, live, graph, ui: view, host };
  const latest = useRef(parts);
  latest.current = parts;
  const actions = useActions(useCallback(() => latest.current, []));
  const scope = useCallback(
    (): Scope => ({ ...latest.current, actions, root: root.current }),
    [actions]
  );
  const waiting = props.palette.size === 0;
  const offered = Object.values(host.capabilities).join();
  const services = useMemo(
    () => ({ store, live, palette, waiting, host, actions, scope }),
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- a host learns late what a role allows
    [store, live, palette, waiting, host, offered, actions, scope]
  );
  const editor = useMemo(() => ({ ...services, ui: view, dark }), [services, view, dark]);
  useEffect(() => {
    onCommands?.(runnerOf(scope));
    return () => onCommands?.(null);
  }, [onCommands, scope]);
  useEffect(() => {
    onView?.({ tab: ui.tab, paletteOpen: ui.paletteOpen });
  }, [onView, ui.tab, ui.paletteOpen]);
  const { selected, onSelect } = props;
  useEffect(() => {
    if (!selected) return;
    latest.current.graph.select([selected]);
    scope().actions.view.openAt(selected);
  }, [selected, scope]);
  useEffect(() => {
    onSelect?.(graph.selected.size === 1 ? ([...graph.selected][0] ?? '') : '');
  }, [onSelect, graph.selected]);
  const clipboard = useMemo(() => clipboardHandlers(scope), [scope]);

  useLayoutEffect(() => {
    if (ui.large) root.current?.togglePopover(true); // show in the top layer
  }, [ui.large]);

  const edited = view.panel === 'form' ? snapshot.byId.get(view.editing ?? '') : undefined;
  const placement = usePlacement(root, {
    hasPreview: !tablePanel && hasPreview(edited, palette.get(edited?.type ?? '')),
    runsDownward: snapshot.direction === 'down'
  });
  // a docked canvas has little height, so its only tab gets no bar of its own
  const hasOneBar =
    host.docking?.isDocked === true &&
    !ui.large &&
    snapshot.entries.filter(entry => isTab(entry) || isSubflow(entry)).length <= 1;
  const settled = [snapshot, graph.selected, graph.selectedWires, editor];
  const content = (
    <EditorContext.Provider value={editor}>
      <div
        ref={root}
        className="vgd-editor"
        data-theme={dark ? 'dark' : 'light'}
        data-testid="flow-editor"
        {...(view.figures ? { 'data-figures': '' } : {})}
        {...(edited ? { 'data-form': placement } : {})}
        {...(tablePanel ? { 'data-table-panel': '' } : {})}
        {...(view.heat ? { 'data-heat': '' } : {})}
        {...(view.large ? { popover: 'manual' } : {})}
        {...(host.keepKeys ? { 'data-lm-suppress-shortcuts': 'true' } : {})}
        role="application"
        aria-label={host.title ? `Flow ${host.title}` : 'Flow'}
        tabIndex={-1}
        onKeyDownCapture={event => {
          if (event.nativeEvent.isComposing) event.stopPropagation(); // Enter confirms IME input
          const isRunKey = event.key === 'Enter' && (event.ctrlKey || event.metaKey);
          if (isRunKey && (event.target as Element).matches('.react-flow__node')) {
            event.stopPropagation(); // React Flow would deselect the node
            if (handleKey(event, scope())) event.preventDefault();
          }
        }}
        onKeyDown={event => {
          const used = handleKey(event, scope());
          if (used) {
            event.preventDefault();
            if (event.key === 'Escape') focusAfter(event.target as Element, root.current);
          }
          if (used || (host.keepKeys && !HELD.has(event.key))) event.stopPropagation();
          const isKept = (event.target as Element).closest('[data-lm-suppress-shortcuts]');
          if (!used && isKept) offerKey(event.nativeEvent);
        }}
        {...clipboard}
        {...focusHandlers}
        onPointerDown={event => {
          const target = event.target as Element;
          if (target.closest('.vgd-stage') && !target.closest('.react-flow__node, .vgd-chooser')) {
            root.current?.focus({ preventScroll: true });
          }
        }}
      >
        {props.bar ?? (
          <Memoized when={settled}>
            <Toolbar hasRunState={hasOneBar} />

            {renderSlot(SLOTS.bars, {})}
          </Memoized>
        )}
        <div className="vgd-body">
          {view.paletteOpen ? <PalettePanel /> : null}
          <div className="vgd-main">
            <Memoized when={settled}>
              {props.bar ? null : <FlowTabs isFloating={hasOneBar} />}
              <SubflowBar />
            </Memoized>
            <Stage graph={graph} dark={dark} starters={props.starters} />
            <Memoized when={settled}>
              <ViewTools />
              {hasOneBar && !props.bar ? <RunCounts /> : null}
            </Memoized>
            {view.comparing?.of === 'code' ? (
              <ChangesComparison compared={view.comparing} dark={dark} />
            ) : view.comparing && view.panel === 'history' ? (
              <Comparison compared={view.comparing} dark={dark} />
            ) : null}
            {renderSlot(SLOTS.overlays, { dark })}
            <Conflicts />
            <div className="vgd-messages">
              <PausedBanner />

              {renderSlot(SLOTS.banners, {})}
              <Messages />
            </div>
            {view.sendTarget ? <SendMessage target={view.sendTarget} /> : null}
            {view.chooser ? <Chooser key={view.chooser.kind} choosing={view.chooser} /> : null}
          </div>
          <Memoized when={settled}>
            <Sidebar graph={graph} />
          </Memoized>
        </div>
        <Memoized when={settled}>
          <InTablePanel>
            <DataPanel graph={graph} />
          </InTablePanel>
          <OverrideList />
        </Memoized>
        {host.code ? <CodeOverlay code={host.code} selected={graph.selected} /> : null}
        {view.menu ? <ContextMenu menu={view.menu} /> : null}
        {view.dialog?.kind === 'import' ? <ImportDialog initial={view.dialog.text} /> : null}
        {view.dialog?.kind === 'export' ? <ExportDialog /> : null}
        {view.dialog?.kind === 'cell' ? <CellDialog source={view.dialog.source} /> : null}
        {view.dialog?.kind === 'feature' ? view.dialog.render(dark) : null}
      </div>
    </EditorContext.Provider>
  );
  return (
    <ServicesContext.Provider value={services}>
      <RoutesContext.Provider value={routes}>{content}</RoutesContext.Provider>
    </ServicesContext.Provider>
  );
}

function runnerOf(scope: () => Scope): CommandRunner {
  return {
    label: id => labelOf(commandOf(id), scope()),
    isEnabled: id => isEnabled(commandOf(id), scope()),
    isToggled: id => commandOf(id).toggled?.(scope()) ?? false,
    run: id => {
      const command = commandOf(id);
      if (isEnabled(command, scope())) command.run(scope());
    }
  };
}

/** The chosen tab if it exists, or else the first one. */
function currentTab(entries: FlowEntries, chosen: string): string {
  const tabs = entries.filter(isTab);
  const there = (tab: Entry): boolean => tab.id === chosen && (isTab(tab) || isSubflow(tab));
  if (entries.some(there)) return chosen;
  const [first] = tabs;
  if (first) return first.id;
  const placed = entries.find(isPlaced);
  return placed ? tabOf(placed) : '';
}

type FlowEntries = ReturnType<FlowStore['getSnapshot']>['entries'];
