/**
 * The widget's loader: initializes immediately, and fetches the canvas from the kernel on the first
 * render. All flows of a page share one copy, which is not part of the saved widget state.
 */

import { keepDelivery } from './delivery.js';
import { fetchAsset, importText } from './assets.js';
import { textTrait, type WidgetModel } from './model.js';

interface Props {
  readonly model: WidgetModel;
  readonly signal: AbortSignal;
}

interface ViewProps extends Props {
  readonly el: HTMLElement;
}

interface Widget {
  initialize(props: Props): void;
  render(props: ViewProps): () => void;
}

interface Canvas {
  readonly create: () => Widget;
  readonly css: string;
}

/** A cell may keep the kernel busy for as long as it likes. */
const TIMEOUT_MS = 24 * 3_600_000;

/** Delays the waiting message, so that it does not flash when the kernel answers quickly. */
const QUIET_MS = 1000;

/** By build: kernels of one page may have several versions of the canvas. */
const canvases: Map<string, Promise<Canvas>> = ((globalThis as Record<string, unknown>)[
  'vgdCanvases'
] ??= new Map()) as Map<string, Promise<Canvas>>;

function canvasOf(model: WidgetModel): Promise<Canvas> {
  const build = textTrait(model, 'build');
  const loading =
    canvases.get(build) ??
    fetchCanvas(model).catch((error: unknown) => {
      canvases.delete(build); // the next view asks again
      throw error;
    });
  canvases.set(build, loading);
  return loading;
}

async function fetchCanvas(model: WidgetModel): Promise<Canvas> {
  const style = await fetchAsset(model, 'widget.css', TIMEOUT_MS);
  const code = await fetchAsset(model, 'widget.js', TIMEOUT_MS);
  const css = new TextDecoder().decode(style);
  addStyle(document.head, css);
  const module = (await importText(new Uint8Array(code))) as { default: () => Widget };
  return { create: module.default, css };
}

function addStyle(parent: ParentNode, css: string): HTMLElement {
  return parent.appendChild(Object.assign(document.createElement('style'), { textContent: css }));
}

async function startWidget(props: Props): Promise<Widget> {
  await keepDelivery(props.model);
  const widget = (await canvasOf(props.model)).create();
  widget.initialize(props);
  return widget;
}

/** Shows a waiting message after a delay, and returns a function that removes it. */
function sayWaiting(el: HTMLElement): () => void {
  const note = document.createElement('p');
  note.textContent = 'The flow will appear when the kernel is ready.';
  const timer = setTimeout(() => {
    el.append(note);
  }, QUIET_MS);
  return () => {
    clearTimeout(timer);
    note.remove();
  };
}

/** anywidget before 0.11 passes no signal; it only calls the function that a hook returns. */
type HostProps<P extends Props> = Omit<P, 'signal'> & { readonly signal?: AbortSignal };

export default (): {
  initialize(props: HostProps<Props>): () => void;
  render(props: HostProps<ViewProps>): Promise<(() => void) | undefined>;
} => {
  let model: Props | null = null;
  let widget: Promise<Widget> | null = null;
  return {
    initialize(props) {
      const closed = new AbortController();
      model = { signal: closed.signal, ...props }; // its signal outlives that of a view
      return () => {
        closed.abort();
      };
    },
    async render(view) {
      const removed = new AbortController();
      const props = { signal: removed.signal, ...view };
      const endWaiting = sayWaiting(props.el);
      try {
        widget ??= startWidget(model ?? props);
        const canvas = await widget;
        const { css } = await canvasOf(props.model);
        if (props.signal.aborted) return undefined;
        const root = props.el.getRootNode();
        // The page's styles do not reach into a shadow root.
        const style = root instanceof ShadowRoot ? addStyle(root, css) : null;
        const remove = canvas.render(props);
        return () => {
          removed.abort();
          remove();
          style?.remove();
        };
      } catch (error) {
        widget = null; // the next view tries again
        throw error;
      } finally {
        endWaiting();
      }
    }
  };
};
