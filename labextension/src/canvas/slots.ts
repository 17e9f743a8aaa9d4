/** The places in the editor where features render components of their own. */

import { createElement, type ComponentType, type ReactNode } from 'react';
import type { Entry, JsonObject } from '../model/entry.js';
import type { FlowSnapshot } from '../model/flow.js';
import type { GridValue } from '../model/gridValues.js';
import type { TableColumn } from '../model/nodeData.js';
import type { Scope } from './commands/command.js';
import type { Draft, FormPart, PartProps } from './form/form.js';
import type { MenuSection } from './commands/menus.js';
import type { Graph } from './graph.js';
import { INITIAL_FIELDS } from './initialFields.js';
import type { EditorState } from './state.js';

export interface FormProps {
  readonly entry: Entry;
  readonly values: Draft;
}

export interface FormProviderProps extends FormProps {
  /** The credentials that were typed into the form, and are not saved yet. */
  readonly secrets: ReadonlyMap<string, string>;
  /** Reports fields that follow from the data. Done saves them together with the user's changes. */
  readonly onDetected: (fields: Draft) => void;
  readonly children: ReactNode;
}

export interface FormAdapterProps extends PartProps {
  /** Renders the fields of the node's type. */
  readonly Body: ComponentType<PartProps>;
}

export interface FormActionProps {
  /** The entry with the changes made in the form. */
  readonly node: Entry;
  /** Closes the form, after something else has saved the entry. */
  readonly onSaved: () => void;
}

/** The output that sent a table. On a node's input side, `target` is that node. */
export interface TableOrigin {
  readonly node: string;
  readonly port: number;
  readonly target?: string;
}

export interface GridColumn {
  readonly origin: TableOrigin;
  readonly columns: readonly TableColumn[];
  readonly column: TableColumn;
  /** The arguments of `data.column`. */
  readonly args: JsonObject;
}

export interface ColumnToolProps extends GridColumn {
  /** The grid's own commands, such as freezing the column. The tool's menu ends with them. */
  readonly viewSection: MenuSection;
  /** The columns that are selected, which need not include this one. */
  readonly selected: readonly TableColumn[];
}

export interface ValueActionProps extends GridColumn {
  readonly value: GridValue;
}

export interface FailureProps {
  /** The ID in the run. */
  readonly node: string;
  readonly entry: Entry;
  /** The node or one before it was edited after the error. */
  readonly isStale: boolean;
}

export type SaveScope = Pick<EditorState, 'host' | 'live' | 'palette' | 'store'>;

export interface Slots {
  /** The menu button in the header of each column of a grid. A right click presses it too. */
  readonly columnTools: ComponentType<ColumnToolProps>[];
  /** Return the commands for the value of a grid's cell or bar. A redacted value has none. */
  readonly valueActions: ((props: ValueActionProps, scope: Scope) => readonly MenuSection[])[];
  /** Below the error of a failed node in the data panel. */
  readonly failureTools: ComponentType<FailureProps>[];
  /** Return values in place of the defaults of a new node, which may be wired to a `source`. */
  readonly initialFields: typeof INITIAL_FIELDS;
  /** Return a change in the form of a type, with the changes of other fields that it implies. */
  readonly formRules: {
    readonly type: string;
    readonly complete: (values: Draft, change: Draft) => Draft;
  }[];
  /** Called when a form has saved a node, with the node as it was before. */
  readonly afterSave: ((scope: SaveScope, before: Entry) => void)[];
  /** At the end of the toolbar. */
  readonly tools: ComponentType[];
  /** Below the toolbar. */
  readonly bars: ComponentType[];
  /** On the stage, in the coordinates of the flow. */
  readonly stageLayers: ComponentType<{ readonly graph: Graph }>[];
  /** Links to the copy of a notebook that a node has executed for an item of a loop. */
  readonly executedCopies: ComponentType<{ readonly node: string; readonly path: string }>[];
  /** Covering the stage. */
  readonly overlays: ComponentType<{ readonly dark: boolean }>[];
  /** Over the stage, above the notices. */
  readonly banners: ComponentType[];
  /** Below the node types of the palette. */
  readonly paletteFooters: ComponentType[];
  /** Below a node of a distributed flow, on the line of its metrics. */
  readonly nodePlaces: ComponentType<{ readonly id: string }>[];
  /** Below each node, after its metrics. */
  readonly nodeFooters: ComponentType<{ readonly id: string }>[];
  /** Around a form, to provide a context to its fields and footers. */
  readonly formProviders: ComponentType<FormProviderProps>[];
  /** In a flow that cells build, around the fields of a type, to change what they show or store. */
  readonly formAdapters: {
    readonly type: string;
    readonly Adapter: ComponentType<FormAdapterProps>;
  }[];
  /** Above the properties of a node. */
  readonly formActions: ComponentType<FormActionProps>[];
  /** Below the credentials of a node. */
  readonly credentialOffers: ComponentType<PartProps>[];
  /** Below the properties of a node. */
  readonly formFooters: ComponentType<{ readonly node: string }>[];
  /** The last tabs in the form of a tab, group or node. */
  readonly formParts: (FormPart & {
    readonly appliesTo: (entry: Entry, snapshot: FlowSnapshot) => boolean;
  })[];
}

/** Filled by `installFeatures`. */
export const SLOTS: Slots = {
  columnTools: [],
  valueActions: [],
  failureTools: [],
  initialFields: INITIAL_FIELDS,
  formRules: [],
  afterSave: [],
  tools: [],
  bars: [],
  stageLayers: [],
  executedCopies: [],
  overlays: [],
  banners: [],
  paletteFooters: [],
  nodePlaces: [],
  nodeFooters: [],
  formProviders: [],
  formAdapters: [],
  formActions: [],
  credentialOffers: [],
  formFooters: [],
  formParts: []
};

export function renderSlot<Props extends object>(
  components: readonly ComponentType<Props>[],
  props: Props
): ReactNode {
  return components.map((component, key) => createElement(component, { ...props, key }));
}
