/** The JupyterLab plugin that renders canvas charts with Plotly (`canvas/Figure.tsx`). */

import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import { DRAWING_FIGURE, type FigureRequest } from '../../canvas/Figure.js';
import { isObject, objectsOf } from '../../model/entry.js';
import { Api } from '../api.js';
import { plotlyLoader, type Plotly } from './plotly.js';

/** A shorter box is a thumbnail below a node, without title, legend or hover. */
const SMALL_PX = 150;

export const figuresPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:figures',
  description: 'Renders canvas charts with Plotly.',
  autoStart: true,
  activate: (app: JupyterFrontEnd) => {
    const api = new Api(app.serviceManager.serverSettings);
    const load = plotlyLoader(() => api.file(['plotly.js']));
    // the script includes the world map; finer maps are missing and never fetched from a CDN
    const config = { displayModeBar: false, topojsonURL: api.address('outlines/') };
    window.addEventListener(DRAWING_FIGURE, event => {
      event.preventDefault();
      const request = (event as CustomEvent<FigureRequest>).detail;
      load().then(plotly => {
        if (!request.signal.aborted) follow(plotly, request, config);
      }, request.onError);
    });
  }
};

/** Draws the figure now and on every resize. */
function follow(plotly: Plotly, request: FigureRequest, config: object): void {
  const { element, figure, signal, onError } = request;
  const sizes = new ResizeObserver(() => {
    if (element.clientWidth === 0) return;
    const isSmall = element.clientHeight < SMALL_PX;
    const shown = isSmall ? thumbnailOf(figure) : figure;
    // Plotly mutates its arguments
    const { data, layout } = structuredClone(isObject(shown) ? shown : {});
    const traces = objectsOf(data).map(trace => (isSmall ? { ...trace, showscale: false } : trace));
    const own = fitted(isObject(layout) ? layout : {}, element);
    plotly.react(element, traces, own, { ...config, staticPlot: isSmall }).catch(() => {
      plotly.purge(element);
      onError();
    });
  });
  sizes.observe(element);
  signal.addEventListener('abort', () => {
    sizes.disconnect();
    if (!element.isConnected) plotly.purge(element);
  });
}

/** A figure with too much detail for a small box has a simpler one in `layout.meta.thumbnail`. */
function thumbnailOf(figure: unknown): unknown {
  const layout = isObject(figure) ? figure['layout'] : undefined;
  const meta = isObject(layout) ? layout['meta'] : undefined;
  return isObject(meta) && isObject(meta['thumbnail']) ? meta['thumbnail'] : figure;
}

/** Adapts a layout to its element's size and colors. */
function fitted(layout: Record<string, unknown>, element: HTMLElement): Record<string, unknown> {
  const { clientWidth: width, clientHeight: height } = element;
  const { color, fontFamily } = getComputedStyle(element);
  const parts = (name: RegExp, change: (part: unknown) => object): object =>
    Object.fromEntries(
      Object.keys(layout)
        .filter(key => name.test(key))
        .map(key => [key, change(layout[key])])
    );
  const isSmall = height < SMALL_PX;
  const lines = { automargin: true, gridcolor: '#8883', zerolinecolor: '#8886' };
  const coloraxis = {
    ...(isObject(layout['coloraxis']) ? layout['coloraxis'] : {}),
    showscale: false
  };
  const own = (axis: unknown): object => ({
    ...(isObject(axis) ? axis : {}),
    ...lines,
    ...(isSmall ? { title: null, nticks: 3 } : {})
  });
  return {
    ...layout,
    xaxis: lines,
    yaxis: lines,
    ...parts(/^[xy]axis\d*$/, own),
    ...parts(/^geo\d*$/, geo => ({
      ...(isObject(geo) ? geo : {}),
      bgcolor: '#0000',
      landcolor: '#8883'
    })),
    ...(isSmall ? { title: null, showlegend: false, annotations: [], coloraxis } : {}),
    width,
    height,
    margin: { l: 8, r: 12, b: 8, t: isSmall ? 6 : layout['title'] ? 48 : 24 },
    font: { color, family: fontFamily, size: 11 },
    paper_bgcolor: '#0000',
    plot_bgcolor: '#0000'
  };
}
