/** The editing and navigation actions behind the canvas's buttons, shortcuts and menus. */

import { useReactFlow, useReactFlowStoreApi } from '@xyflow/react';
import { useMemo } from 'react';
import {
  addEntries,
  addTab,
  addWire,
  newConfig,
  newEntry,
  removeEntries,
  removeWire,
  setDisabled,
  setFields
} from '../model/commands.js';
import type { Direction, Point } from '../model/geometry.js';
import { copies, type Origins } from '../model/copy.js';
import { configsOf, isConfig } from '../model/configs.js';
import {
  isPlaced,
  isTab,
  tabOf,
  textOf,
  type Entry,
  type Json,
  type JsonObject,
  type WireEnds
} from '../model/entry.js';
import type { FlowWriter } from '../model/flow.js';
import { boxOf, fitGroups, isGroup, withMembers, withWholeGroups } from '../model/groups.js';
import { pasteOffset, pasteInto, withDependencies } from '../model/clipboard.js';
import { detachNodes, isChainSection } from '../model/rewire.js';
import { framesOf, place, regroup, shifted } from '../model/move.js';
import type { NodeType } from '../model/palette.js';
import { isPort } from '../model/ports.js';
import { clearOf, insertIntoWire, keepClear } from '../model/insertIntoWire.js';
import { keepingInputs } from '../model/inputOrder.js';
import { Refusal } from '../model/refusal.js';
import { definitionOf, containsSubflow, isSubflow } from '../model/subflows.js';
import { turnedFor } from '../model/turning.js';
import {
  checkWireTo,
  connect,
  freeUnwiredInputs,
  inputOfWire,
  type JoinInput
} from '../model/joinInputs.js';
import { arrangedPlaces } from './autoLayout.js';
import { copySecrets } from './copiedSecrets.js';
import { sizing, wireId, type CanvasNode, type Wire } from './elements.js';
import { applyOpenForm } from './form/openForms.js';
import { tentativeEdits, untriedSteps } from './form/tentative.js';
import { firstFields, untouchedNodes } from './form/untouched.js';
import { prefersReducedMotion } from './animation.js';
import { noteUsed } from './palette/preferences.js';
import { releaseNode } from './focus.js';
import { isList } from './panels/index.js';
import { INITIAL_FIELDS } from './initialFields.js';
import { View, type Neighbors } from './view.js';
import type { EditorState } from './state.js';

/** The offset of a duplicate from its original. */
const OFFSETS: Record<Direction, Point> = { right: { x: 0, y: 60 }, down: { x: 240, y: 0 } };

export type Actions = ReturnType<typeof makeActions>;

/** The initial wiring of a new node, which is applied in the same undo step. */
interface InitialWiring {
  /** The wire to insert it into. */
  readonly into?: WireEnds | undefined;
  /** More targets of that wire's output, which follow the new node too. */
  readonly others?: readonly string[];
  /** The upstream output. */
  readonly from?: { readonly node: string; readonly port: number } | null;
  /** The downstream node. */
  readonly before?: string;
  /** The input of that node, if it is a join. By default, the free one. */
  readonly input?: JoinInput | undefined;
  /** The node that sends its second table, if it is a join. */
  readonly second?: string | undefined;
  /** Values in place of its defaults. */
  readonly fields?: JsonObject | undefined;
  /** The text that its type was found with. */
  readonly search?: string | undefined;
  /** The path of the field that gets the focus. */
  readonly focus?: string | undefined;
  /** It needs no input, so its form stays closed. */
  readonly isComplete?: boolean;
}

/** A placeholder for a missing entry. */
const MISSING: Entry = { id: '', type: '', z: ' ' };

type Flow = ReturnType<typeof useReactFlow<CanvasNode, Wire>>;

/** Returns stable actions, which read the editor state when they are called. */
export function useActions(now: () => EditorState): Actions {
  const flow = useReactFlow<CanvasNode, Wire>();
  const stage = useReactFlowStoreApi<CanvasNode, Wire>();
  return useMemo(() => makeActions(now, flow, new View(now, flow, stage)), [now, flow, stage]);
}

function makeActions(now: () => EditorState, flow: Flow, view: View) {
  /** Applies an edit to the tab, or shows a notice if it is refused or the tab is locked. */
  const change = (command: (writer: FlowWriter) => void, merge = ''): void => {
    const { store, live, locked, host } = now();
    if (locked) {
      live.say(
        'info',
        host.readOnly ?? 'This tab is locked. Unlock it from the tab menu to make changes.'
      );
      return;
    }
    try {
      const before = store.getSnapshot().byId;
      store.change(writer => {
        command(writer);
        freeUnwiredInputs(writer, now().palette, before);
      }, merge);
      const { byId } = store.getSnapshot();
      releaseNode(id => !isPort(id) && tabOf(byId.get(id) ?? MISSING) !== now().ui.tab);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      live.say('warn', error.message);
    }
  };
  /** The selected IDs, including the members of selected groups. */
  const selectedIds = (): Set<string> => {
    const { graph, snapshot } = now();
    const within = withMembers(graph.selected, id => snapshot.byId.get(id));
    return withWholeGroups(within, snapshot.entries);
  };
  const selectedEntries = (): Entry[] => {
    const { snapshot } = now();
    const ids = selectedIds();
    return snapshot.entries.filter(entry => ids.has(entry.id));
  };
  /** The tab for new nodes, which is created if the flow has none. */
  const tabFor = (writer: FlowWriter): string => {
    const { ui, snapshot } = now();
    if (ui.tab) return ui.tab;
    const tab =
      snapshot.entries.find(entry => entry.type === 'tab')?.id ?? addTab(writer, 'Flow 1');
    ui.set({ tab });
    return tab;
  };

  const insert = (entries: readonly Entry[]): void => {
    change(writer => {
      addEntries(
        writer,
        clearOf(entries, writer.entries(), sizing(now().palette), writer.direction)
      );
    });
    const ids = entries.filter(entry => isPlaced(entry) || isGroup(entry)).map(entry => entry.id);
    now().graph.select(ids);
  };

  /** Adds a node without opening its form, and returns its ID; empty if that is refused. */
  const addNode = (type: NodeType, at: Point | undefined, wiring: InitialWiring): string => {
    const { into, others, from, before, input, second, fields, search } = wiring;
    const { palette, ui } = now();
    const place = view.free(type, at);
    let id = '';
    change(writer => {
      const tab = tabFor(writer);
      view.stay(tab);
      const initial = INITIAL_FIELDS.flatMap(fill =>
        Object.entries(fill(type.type, now(), from?.node ?? into?.source, search))
      );
      const entry = { ...newEntry(type, tab, place, Object.fromEntries(initial)), ...fields };
      id = entry.id;
      writer.add(entry);
      const hasOutputs = (entry['wires'] as readonly Json[]).length > 0;
      if (into && type.inputs > 0 && hasOutputs)
        insertIntoWire(writer, id, into, sizing(palette), others);
      if (from && type.inputs > 0) {
        addWire(writer, { source: from.node, port: from.port, target: id });
      }
      if (second) connect(writer, palette, { source: second, port: 0, target: id }, 'second');
      if (before && hasOutputs) {
        connect(writer, palette, { source: id, port: 0, target: before }, input);
      }
      keepClear(writer, id, sizing(palette));
      const frames = framesOf(writer.entries(), ui.tab, sizing(palette));
      regroup(writer, new Set([id]), frames, sizing(palette));
    });
    return id;
  };

  /** Removes a new node whose addition is no longer the last change. */
  const removeNew = (id: string, isInWire: boolean): void => {
    change(writer => {
      const ids = new Set([id]);
      if (isInWire) detachNodes(writer, ids, tabOf(writer.get(id) ?? MISSING));
      removeEntries(writer, ids);
    });
  };

  const actions = {
    change,
    view,

    add: (typeName: string, at?: Point, wiring: InitialWiring = {}): string | null => {
      const { palette, graph } = now();
      const type = palette.get(typeName);
      if (!type) return null;
      const { snapshot, store, ui, live } = now();
      if (type.config) {
        const config = configsOf(snapshot.entries, palette, type.type)[0] ?? newConfig(type);
        tentativeEdits.delete(store);
        if (!snapshot.byId.has(config.id)) {
          const undo = store.tentatively(() => {
            change(writer => {
              writer.add(config);
            });
          });
          tentativeEdits.set(store, {
            id: config.id,
            takeBack: () => {
              if (!undo()) removeNew(config.id, false);
            }
          });
        }
        ui.set({ editing: config.id, panel: 'form', list: null });
        return null;
      }
      const definition = definitionOf({ id: '', type: typeName });
      if (definition && containsSubflow(snapshot.entries, definition, ui.tab)) {
        live.say('warn', `The subflow “${type.label}” cannot contain itself.`);
        return null;
      }
      applyOpenForm(now().store);
      let id = '';
      const undo = store.tentatively(() => {
        id = addNode(type, at, wiring);
      });
      const selected = [...graph.selected];
      graph.select([id]);
      const added = now().store.getSnapshot().byId.get(id);
      if (added && now().host.code?.state().isAutomatic) {
        view.include(tabOf(added), { x: Number(added['x']), y: Number(added['y']) });
      }
      noteUsed(typeName);
      // a junction has no settings, and a comment is written on the canvas
      if (!id || type.type === 'junction' || type.type === 'comment') return id;
      const openForm = (): void => {
        if (!wiring.fields) untouchedNodes(store).add(id);
        if (wiring.focus) firstFields.set(id, wiring.focus);
        actions.open(id);
        tentativeEdits.set(store, {
          id,
          takeBack: () => {
            if (!undo()) removeNew(id, wiring.into !== undefined);
            now().graph.select(selected);
          },
          repeat: typed => {
            actions.add(typeName, at, {
              ...wiring,
              isComplete: false,
              fields: { ...wiring.fields, ...typed }
            });
          }
        });
      };
      if (!wiring.isComplete) openForm();
      else {
        if (ui.panel === 'form') actions.closeForm();
        untriedSteps.set(store, { id, openForm });
      }
      return id;
    },

    /** Changes the fields of a node and opens its form at one of them. Cancel takes that back. */
    prefill: (entry: Entry, fields: JsonObject, focus: string): void => {
      const { store } = now();
      const undo = store.tentatively(() => {
        actions.save(entry.id, fields);
      });
      const before = Object.fromEntries(Object.keys(fields).map(key => [key, entry[key]]));
      firstFields.set(entry.id, focus);
      actions.open(entry.id);
      tentativeEdits.set(store, {
        id: entry.id,
        takeBack: () => {
          if (!undo()) actions.save(entry.id, before);
        }
      });
    },

    /** Adds a node in line with its neighbors, and pans to show it. */
    append: (typeName: string, place: InitialWiring & Neighbors = {}): void => {
      const { palette, store, ui } = now();
      const type = palette.get(typeName);
      const inRow = type && !place.into ? view.inRow(type, place) : undefined;
      const id = actions.add(typeName, inRow ?? place.at, place);
      const inserted = id && place.into ? store.getSnapshot().byId.get(id) : undefined;
      const at = inserted ? { x: Number(inserted['x']), y: Number(inserted['y']) } : inRow;
      if (id && at && !now().host.code?.state().isAutomatic) view.include(ui.tab, at);
    },

    /** Opens the chooser for the node after this one. */
    offerNext: (node: string): void => {
      const { store, palette, ui } = now();
      const { x, y, w, h } = boxOf(store.getSnapshot().byId.get(node) ?? MISSING, sizing(palette));
      const isDownward = store.getSnapshot().direction === 'down';
      const at = isDownward ? { x: x + w / 2, y: y + h + 30 } : { x: x + w + 30, y: y + h / 2 };
      ui.set({ chooser: { kind: 'add', at, unpointed: true, from: { node, port: 0 } } });
    },

    wire: (ends: WireEnds, input?: JoinInput): void => {
      const { snapshot, palette, live } = now();
      const check = checkWireTo(ends, input, snapshot.byId, palette);
      if (!check.allowed) {
        live.say('warn', check.reason);
        return;
      }
      change(writer => {
        connect(writer, palette, ends, input);
      });
      if (check.warning) live.say('info', check.warning);
    },

    /** Reconnects a wire. Does nothing if its ends are unchanged. */
    rewire: (old: WireEnds, ends: WireEnds, chosenInput?: JoinInput): void => {
      const { snapshot, palette, live } = now();
      const oldInput = inputOfWire(old, palette, id => snapshot.byId.get(id));
      const input = chosenInput ?? (old.target === ends.target ? oldInput : undefined);
      const isSameWire = wireId(old) === wireId(ends);
      if (isSameWire && input === oldInput) return;
      const check = checkWireTo(ends, input, snapshot.byId, palette);
      if (!check.allowed) {
        live.say('warn', check.reason);
        return;
      }
      change(writer => {
        if (!isSameWire) removeWire(writer, old);
        connect(writer, palette, ends, input);
      });
    },

    unwire: (ends: WireEnds): void => {
      change(writer => {
        removeWire(writer, ends);
      });
    },

    /** Removes the selection. `heal` says when its upstream and downstream nodes are connected. */
    remove: (heal: 'never' | 'in-chain' | 'always' = 'never'): void => {
      const { graph, ui, palette } = now();
      if (graph.selected.size === 0 && graph.selectedWires.length === 0) return;
      const ids = selectedIds();
      change(writer => {
        if (heal === 'always' || (heal === 'in-chain' && isChainSection(writer, ids, ui.tab)))
          detachNodes(writer, ids, ui.tab);
        for (const wire of graph.selectedWires) removeWire(writer, wire);
        const groups = [...ids].map(id => textOf(writer.get(id)?.['g']));
        removeEntries(writer, ids);
        fitGroups(writer, groups, sizing(palette));
      });
      if (ui.editing && ids.has(ui.editing)) ui.set({ editing: null, panel: null });
    },

    duplicate: (): void => {
      const entries = selectedEntries();
      if (entries.length === 0) return;
      const { ui, snapshot } = now();
      const origins: Origins = new Map();
      insert(
        copies(entries, ui.tab, OFFSETS[snapshot.direction ?? 'right'], snapshot.byId, origins)
      );
      void copySecrets(now(), origins);
    },

    /** The selection with the config nodes and subflows that it depends on. */
    copiedEntries: (): readonly Entry[] => {
      const { byId, direction } = now().snapshot;
      return turnedFor(withDependencies(selectedEntries(), byId), direction);
    },

    paste: (copied: readonly Entry[]): void => {
      const { snapshot, ui } = now();
      const entries = turnedFor(copied, snapshot.direction);
      let tab = ui.tab;
      if (!tab && !entries.some(entry => entry.type === 'tab')) {
        change(writer => {
          tab = tabFor(writer);
        });
      }
      const offset = pasteOffset(entries, view.pointed(), view.seen());
      const origins: Origins = new Map();
      const pasted = pasteInto(entries, snapshot.byId, tab, offset, origins);
      insert(pasted);
      void copySecrets(now(), origins);
      const first = pasted.find(entry => entry.type === 'tab');
      if (first) ui.set({ tab: first.id });
    },

    move: (by: Point): void => {
      const { graph, snapshot, palette } = now();
      const entries = graph.nodes.filter(node => node.selected).map(node => node.data.entry);
      const places = shifted(entries, snapshot.byId, by);
      change(writer => {
        place(writer, places, sizing(palette));
      }, 'move');
    },

    selectAll: (): void => {
      const { graph } = now();
      graph.select(graph.nodes.map(node => node.id));
    },

    disable: (): void => {
      const entries = selectedEntries().filter(entry => !isGroup(entry));
      const disabled = entries.some(entry => entry['d'] !== true);
      const ids = entries.map(entry => entry.id);
      change(writer => {
        setDisabled(writer, ids, disabled);
      });
    },

    arrange: (): void => {
      const { graph, host, palette } = now();
      if (host.code?.state().isAutomatic) {
        view.begin(); // it is arranged already, and storing the positions would end that
        return;
      }
      const chosen = graph.selected.size > 1 ? graph.selected : null;
      const places = arrangedPlaces(graph.nodes, chosen, palette, view.footerOf);
      graph.glide();
      change(writer => {
        keepingInputs(writer, () => {
          place(writer, places, sizing(palette));
        });
      });
      if (!chosen) setTimeout(view.begin, prefersReducedMotion() ? 0 : 320);
    },

    zoom: (direction: 1 | -1): void => {
      void (direction > 0 ? flow.zoomIn() : flow.zoomOut());
    },

    open: (id: string): void => {
      const { ui, store } = now();
      if (ui.panel !== 'form' || ui.editing !== id) tentativeEdits.delete(store);
      const list = ui.panel === 'form' ? ui.list : ui.panel;
      ui.set({ editing: id, panel: 'form', list: list && isList(list) ? list : null });
    },

    /** Closes the form and returns to the panel that it was opened from. */
    closeForm: (): void => {
      const { ui } = now();
      ui.set({ editing: null, panel: ui.list, list: null });
    },

    /** Switches to the tab of a node or group, selects it and centers it. */
    reveal: (id: string): void => {
      const { snapshot, graph, ui, palette } = now();
      const entry = snapshot.byId.get(id);
      if (!entry || !(isPlaced(entry) || isGroup(entry))) return;
      const { x, y, w, h } = boxOf(entry, sizing(palette));
      view.center(tabOf(entry), { x: x + w / 2, y: y + h / 2 });
      ui.set({ tab: tabOf(entry) });
      graph.select([id]);
    },

    /** Navigates to any entry: shows a tab, opens a config node's form or reveals a node. */
    goTo: (id: string): void => {
      const { snapshot, palette, ui } = now();
      const entry = snapshot.byId.get(id);
      if (!entry) return;
      if (isTab(entry) || isSubflow(entry)) ui.set({ tab: id });
      else if (isConfig(entry, palette)) actions.open(id);
      else actions.reveal(id);
    },

    save: (id: string, fields: Readonly<Record<string, Json | undefined>>): void => {
      const { snapshot, palette } = now();
      const type = palette.get(snapshot.byId.get(id)?.type ?? '');
      change(writer => {
        const width = (): number => sizing(palette)(writer.get(id) ?? MISSING).width;
        const before = width();
        setFields(writer, id, fields, type);
        if (width() > before) keepClear(writer, id, sizing(palette)); // its label has grown
      });
    },

    addConfig: (entry: Entry): void => {
      now().store.change(writer => {
        writer.add(entry);
      });
    },

    renameTab: (id: string, label: string): void => {
      now().store.change(writer => {
        const subflow = writer.get(id)?.type === 'subflow';
        writer.update(id, subflow ? { name: label } : { label });
      });
    }
  };
  return actions;
}
