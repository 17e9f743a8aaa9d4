/**
 * Removes flow widgets from the widget state that a notebook saves.
 *
 * With "Save Widget State Automatically", JupyterLab writes all widgets into the notebook. An
 * nbconvert export would then show the flow's widget, which needs a kernel, instead of its image.
 */

import type { DocumentRegistry } from '@jupyterlab/docregistry';
import type { JSONValue } from '@lumino/coreutils';
import { isObject, textOf } from '../../model/entry.js';

const STATE_MIME = 'application/vnd.jupyter.widget-state+json';
const REFERENCE = 'IPY_MODEL_';

interface NotebookModel {
  getMetadata(key: string): unknown;
  setMetadata(key: string, value: JSONValue): void;
  deleteMetadata(key: string): void;
}

/** Returns the widget state without flow widgets, which are recognized by `own_id`. */
export function withoutFlows(widgets: unknown): JSONValue | undefined {
  const saved = isObject(widgets) ? widgets[STATE_MIME] : null;
  const models = isObject(saved) && isObject(saved['state']) ? saved['state'] : {};
  const flows = Object.entries(models).flatMap(([id, model]) => {
    const state = isObject(model) && isObject(model['state']) ? model['state'] : {};
    return state['own_id'] === id ? [id, textOf(state['layout']).replace(REFERENCE, '')] : [];
  });
  const rest = Object.entries(models).filter(([id]) => !flows.includes(id));
  if (flows.length === 0) return widgets as JSONValue;
  if (rest.length === 0) return undefined;
  return {
    ...(widgets as object),
    [STATE_MIME]: { ...(saved as object), state: Object.fromEntries(rest) }
  } as JSONValue;
}

export function saveNoFlowWidgets(context: DocumentRegistry.Context): void {
  // connect after the widget manager, which writes the state on the same signal
  void context.ready.then(() => {
    const model = context.model as unknown as NotebookModel;
    context.saveState.connect((_context, state) => {
      const before = model.getMetadata('widgets');
      if (state !== 'started' || before === undefined) return;
      const after = withoutFlows(before);
      if (after === undefined) model.deleteMetadata('widgets');
      else if (after !== before) model.setMetadata('widgets', after);
    });
  });
}
