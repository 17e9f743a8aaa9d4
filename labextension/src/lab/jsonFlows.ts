/**
 * Opens JSON files that contain a flow on the canvas, even on a double click.
 *
 * JupyterLab picks a viewer by file name. So its own viewer opens and reads the file, and is
 * replaced if that is a flow. Other files open as usual, with no extra read. A viewer that the user
 * chose with Open With is never replaced.
 */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import type { DocumentRegistry, IDocumentWidget } from '@jupyterlab/docregistry';
import { Widget } from '@lumino/widgets';
import { isFlowText } from '../model/detectFlow.js';
import { flowIcon } from './icon.js';

const OPEN = 'docmanager:open';

export function exchangeJsonViews(app: JupyterFrontEnd, canvas: string): void {
  const { docRegistry } = app;
  const isNamed = watchNamedViews(app);
  const check = (factory: DocumentRegistry.WidgetFactory, view: IDocumentWidget): void => {
    const { path } = view.context;
    if (!path.endsWith('.json') || isNamed(path)) return;
    if (docRegistry.defaultWidgetFactory(path) !== factory) return;
    whenFlowIsRead(view, () => void exchange(app, view, canvas));
  };
  const seen = new Set([canvas]);
  const watch = (): void => {
    for (const factory of docRegistry.widgetFactories()) {
      if (seen.has(factory.name)) continue;
      seen.add(factory.name);
      factory.widgetCreated.connect(check);
    }
  };
  watch();
  docRegistry.changed.connect(watch);
}

/** Returns a predicate for whether a file is being opened with an explicitly chosen viewer. */
function watchNamedViews({ commands }: JupyterFrontEnd): (path: string) => boolean {
  const opening: string[] = [];
  commands.commandExecuted.connect((_commands, { id, args, result }) => {
    const path = args['path'];
    if (id !== OPEN || typeof path !== 'string' || !args['factory']) return;
    opening.push(path);
    const end = (): void => {
      opening.splice(opening.indexOf(path), 1);
    };
    result.then(end, end);
  });
  return path => opening.includes(path);
}

/** Calls back if the view's file is a flow, before the view renders it if it is still loading. */
function whenFlowIsRead({ context }: IDocumentWidget, callback: () => void): void {
  const { model } = context;
  const check = (): void => {
    if (!isFlowText(model.toString())) return;
    model.contentChanged.disconnect(check);
    queueMicrotask(callback); // let the context process the text first
  };
  if (!context.isReady) model.contentChanged.connect(check);
  void context.ready.then(() => {
    model.contentChanged.disconnect(check);
    check();
  });
}

/** Replaces a view with the canvas, in the same tab position. */
async function exchange(
  { commands, shell }: JupyterFrontEnd,
  view: IDocumentWidget,
  canvas: string
): Promise<void> {
  if (view.isDisposed) return;
  const { path } = view.context;
  const activate = shell.currentWidget === view;
  const place = new Widget();
  place.id = `${view.id}-place`;
  place.title.label = view.title.label;
  place.title.icon = flowIcon;
  shell.add(place, 'main', { ref: view.id, mode: 'tab-after', activate });
  view.dispose();
  const options = { ref: place.id, mode: 'tab-after', activate };
  try {
    await commands.execute(OPEN, { path, factory: canvas, options });
  } finally {
    place.dispose();
  }
}
