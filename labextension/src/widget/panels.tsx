/**
 * Loads `panels.js`, the forms, panels and dialogs that the widget's first view does not show.
 * `labextension/esbuild.mjs` moves them there, and imports `deferred` components in their place.
 */

import { useEffect, useState, type ComponentType, type JSX } from 'react';
import { reasonOf } from '../model/reason.js';
import { fetchAsset, importText } from './assets.js';
import type { WidgetModel } from './model.js';

type Panels = Readonly<Record<string, ComponentType>>;

let panels: Panels | null = null;
let loading: Promise<Panels> | null = null;
let source = (): Promise<unknown> => import(new URL('panels.js', import.meta.url).href);

function load(): Promise<Panels> {
  loading ??= source().then(
    module => (panels = module as Panels),
    (error: unknown) => {
      loading = null; // the next panel retries
      throw error;
    }
  );
  return loading;
}

/** Requests the panels once the canvas is drawn, so that they open while a later cell runs. */
export function preloadPanels(model: WidgetModel): void {
  if (!import.meta.url.startsWith('blob:')) return; // a web server has them
  source = async () => {
    const code = new TextDecoder().decode(await fetchAsset(model, 'panels.js'));
    return importText(code.replace('"./widget.js"', JSON.stringify(import.meta.url)));
  };
  loading = panels && loading; // the kernel of an earlier request may be busy or gone
  requestAnimationFrame(() => {
    load().catch(() => undefined); // the first panel that opens retries, and shows the error
  });
}

/** A component that renders the export of `panels.js` with this name. */
export function deferred(name: string): ComponentType {
  return function Deferred(props): JSX.Element {
    const [, setLoaded] = useState(panels);
    const [failure, setFailure] = useState('');
    useEffect(() => {
      load().then(setLoaded, (error: unknown) => {
        setFailure(reasonOf(error));
      });
    }, []);
    const Panel = panels?.[name];
    if (Panel) return <Panel {...props} />;
    return (
      <p className="vgd-quiet" role="status">
        {failure || 'Loading…'}
      </p>
    );
  };
}
