/**
 * Shows the SVG fallback for flow outputs of older versions, which have a widget but no data.
 *
 * Without a kernel, JupyterLab would show "model not found". This wraps the widget renderers of
 * notebooks to show the image instead.
 */

import type { IRenderMime } from '@jupyterlab/rendermime-interfaces';
import type { IRenderMimeRegistry } from '@jupyterlab/rendermime';
import { textOf } from '../../model/entry.js';
import { pictureOf, WIDGET_MIME } from '../output/savedFlow.js';

/** The start of a flow's Python `repr`. */
const FLOW_TEXT = '<Flow "';

export function showOlderPictures(rendermime: IRenderMimeRegistry): void {
  const create = rendermime.createRenderer.bind(rendermime);
  rendermime.createRenderer = mimeType =>
    mimeType === WIDGET_MIME ? withPicture(create(mimeType)) : create(mimeType);
}

function withPicture(renderer: IRenderMime.IRenderer): IRenderMime.IRenderer {
  const render = renderer.renderModel.bind(renderer);
  renderer.renderModel = async model => {
    await render(model);
    const svg = textOf(model.data['image/svg+xml']);
    const isEmpty = renderer.node.childElementCount === 0; // only text: an error or a loading message
    if (!isEmpty || !svg || !textOf(model.data['text/plain']).startsWith(FLOW_TEXT)) return;
    const picture = Object.assign(document.createElement('img'), { src: pictureOf(svg) });
    picture.alt = textOf(model.data['text/plain']);
    renderer.node.replaceChildren(picture);
  };
  return renderer;
}
