/** Tracks the edit that has opened a form, such as a new node, until the form is applied. */

import type { JsonObject } from '../../model/entry.js';
import type { FlowStore } from '../../model/flow.js';

export interface TentativeEdit {
  /** The entry whose form it has opened. */
  readonly id: string;
  readonly takeBack: () => void;
  /** Makes the edit again, with the fields that had been typed into its form. */
  readonly repeat?: (typed: JsonObject) => void;
}

export const tentativeEdits = new WeakMap<FlowStore, TentativeEdit>();

/** Ends the tentative edit of an entry and returns it, if there is one. */
export function settle(store: FlowStore, id: string): TentativeEdit | undefined {
  const edit = tentativeEdits.get(store);
  if (edit?.id !== id) return undefined;
  tentativeEdits.delete(store);
  return edit;
}

/** The new step that needed no input, with what opens its form if it fails. */
export const untriedSteps = new WeakMap<FlowStore, { id: string; openForm: () => void }>();
