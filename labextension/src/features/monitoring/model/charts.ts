/** Builds the Operations panel's Plotly figures. The style sheet colors the text and grid. */

import type * as Rest from '../../../generated/rest.js';
import type { OperationsEvent, Tone } from './events.js';
import { NODE_ERRORS, SERIES, type Recording, type Series } from './metrics.js';

type Part = Readonly<Record<string, unknown>>;

export interface Figure {
  readonly data: readonly Part[];
  readonly layout: Part;
}

/** Each can be read on white and on black. */
const BLUE = '#2b87da';
const RED = '#e5484d';
const VIOLET = '#8e6ad8';
const TEAL = '#12a594';
const AMBER = '#d98a00';
const GREY = '#8a8f98';
const TONES: Record<Tone, string> = { bad: RED, warn: AMBER, good: '#30a46c', plain: GREY };
const SYMBOLS = { revision: 'diamond', incident: 'circle', alert: 'triangle-up' };

const MAX_MARKS = 600;
/** More lines and bands across the charts would hide them. */
const MAX_SHAPES = 24;
const MAX_NODES = 3;

const ROWS = [
  { title: 'Incoming messages per second', name: SERIES.inputs, color: BLUE, unit: '' },
  { title: 'Errors per second', name: SERIES.errors, color: RED, unit: '' },
  { title: 'Node latency (p99 and median)', name: SERIES.p99_s, color: VIOLET, unit: 's' },
  { title: 'Queued messages', name: SERIES.queued, color: AMBER, unit: '' },
  { title: 'Worker memory', name: SERIES.memory_bytes, color: TEAL, unit: 'B' }
];
const LANE = 0.1;
const TITLE = 0.05;

const LAYOUT = {
  paper_bgcolor: 'rgba(0,0,0,0)',
  plot_bgcolor: 'rgba(0,0,0,0)',
  font: { size: 11 },
  showlegend: false,
  hoverlabel: { font: { size: 12 }, align: 'left' }
};
const Y_AXIS = {
  fixedrange: true,
  rangemode: 'tozero',
  nticks: 3,
  zeroline: false,
  ticklabelstandoff: 4
};

/** Formats a time in the user's time zone, because Plotly has no time zone support. */
export function localText(seconds: number): string {
  const shift = new Date(seconds * 1000).getTimezoneOffset() * 60;
  return new Date((seconds - shift) * 1000).toISOString().slice(0, 23);
}

/** The inverse of `localText`. Plotly omits zeros, so the string may end after the day or hour. */
export function secondsOf(local: string): number {
  const [day = '', time = '00'] = local.split(/[ T]/);
  return new Date(`${day}T${time.includes(':') ? time : `${time}:00`}`).getTime() / 1000;
}

/** Escapes and wraps text: Plotly interprets tags and `%{…}`, and does not wrap lines. */
export function plainText(text: string): string {
  const lines = text.match(/\S.{0,63}(?=\s|$)|\S{64}/g) ?? [];
  return lines.map(line => line.replace(/[&<>%]/g, it => `&#${it.charCodeAt(0)};`)).join('<br>');
}

/** The points of a series; its line breaks where nothing was recorded. */
function points(series: Series | undefined, step: number): { x: string[]; y: (number | null)[] } {
  const [x, y]: [string[], (number | null)[]] = [[], []];
  series?.times.forEach((time, at) => {
    const before = series.times[at - 1] ?? time;
    if (time - before > Math.max(3 * step, 20)) {
      x.push(localText(before + step));
      y.push(null);
    }
    x.push(localText(time));
    y.push(series.values[at] ?? null);
  });
  return { x, y };
}

function line(name: string, color: string, unit: string): Part {
  const hovertemplate = `${plainText(name)}: %{y:.3~${unit ? 's' : 'r'}}${unit}<br>%{x|%d %b %H:%M:%S}<extra></extra>`;
  return { type: 'scatter', mode: 'lines', line: { color, width: 1.6 }, hovertemplate };
}

function filled(color: string): Part {
  return { fill: 'tozeroy', fillcolor: `${color}22` };
}

/** The timeline figure: events above the metric charts, on a shared time axis. */
export function timeline(recording: Recording, events: readonly OperationsEvent[]): Figure {
  const { start, end, step, series } = recording;
  const named = (name: string): Series | undefined => series.find(it => it.name === name);
  const height = (1 - LANE) / ROWS.length;
  const top = (row: number): number => 1 - LANE - row * height - TITLE;
  const nodes = series
    .filter(it => it.name === NODE_ERRORS)
    .sort((a, b) => Math.max(...b.values) - Math.max(...a.values))
    .slice(0, MAX_NODES);
  const marks = events.slice(0, MAX_MARKS).reverse();
  const names = nodes.map(it => String(it.labels['name'])).join(', ');
  const titles = ROWS.map((row, at) =>
    at === 1 && names ? `${row.title}, in ${names}` : row.title
  );
  const axes = ROWS.map((row, at): [string, Part] => [
    `yaxis${at + 2}`,
    {
      ...Y_AXIS,
      domain: [Math.max(top(at) + TITLE - height, 0), top(at)],
      tickformat: row.unit ? '~s' : ',~r',
      ticksuffix: row.unit,
      ...(named(row.name)?.values.some(Boolean) ? {} : { range: [0, 1], tickvals: [0] })
    }
  ]);
  return {
    data: [
      {
        type: 'scatter',
        mode: 'markers',
        x: marks.map(it => localText(Math.max(it.start, start))),
        y: marks.map(() => 0),
        text: marks.map(it => [`${it.flow} ${it.title}`, it.sentence].map(plainText).join('<br>')),
        customdata: marks.map(it => it.key),
        hoverinfo: 'text',
        cliponaxis: false,
        marker: {
          size: 11,
          color: marks.map(it => TONES[it.tone]),
          symbol: marks.map(it => SYMBOLS[it.kind])
        }
      },
      ...ROWS.map((row, at) => ({
        ...line(row.title.split(/,| of /)[0] ?? '', row.color, row.unit),
        ...filled(row.color),
        ...points(named(row.name), step),
        yaxis: `y${at + 2}`
      })),
      { ...line('Median', GREY, 's'), ...points(named(SERIES.p50_s), step), yaxis: 'y4' }
    ],
    layout: {
      ...LAYOUT,
      ...Object.fromEntries(axes),
      margin: { l: 56, r: 14, t: 2, b: 34 },
      hovermode: 'closest',
      xaxis: {
        type: 'date',
        range: [localText(start), localText(end)],
        anchor: `y${ROWS.length + 1}`,
        showgrid: false,
        showspikes: true,
        spikemode: 'across',
        spikethickness: 1,
        spikedash: 'solid',
        spikecolor: GREY
      },
      yaxis: {
        domain: [1 - LANE, 1 - TITLE],
        range: [-1, 1],
        fixedrange: true,
        tickvals: [0],
        ticktext: [''],
        zeroline: false
      },
      annotations: [
        caption('◆ revisions   ● incidents   ▲ alerts', 1 - TITLE),
        ...titles.map((title, at) => caption(plainText(title).replaceAll('<br>', ' '), top(at)))
      ],
      shapes: events
        .filter(it => it.kind !== 'alert')
        .slice(0, MAX_SHAPES)
        .map(it => across(it, start, end))
    }
  };
}

function caption(text: string, y: number): Part {
  const place = { xref: 'paper', yref: 'paper', x: 0, y, xanchor: 'left', yanchor: 'bottom' };
  return { ...place, text, showarrow: false, font: { size: 12 } };
}

/** A line for a revision, a band for an incident. */
function across(event: OperationsEvent, start: number, end: number): Part {
  const x0 = localText(Math.max(event.start, start));
  const color = TONES[event.tone];
  const place = { xref: 'x', yref: 'paper', x0, y0: 0, y1: 1 - TITLE - 0.025, layer: 'below' };
  if (event.kind === 'revision') {
    return { ...place, type: 'line', x1: x0, line: { color, width: 1, dash: 'dot' } };
  }
  const x1 = localText(Math.min(event.end ?? end, end));
  return { ...place, type: 'rect', x1, fillcolor: color, opacity: 0.1, line: { width: 0 } };
}

const WEEK = 7 * 86_400;

/** The forecast figure: past values, the projection with its range, and the limit. */
export function forecastFigure(forecast: Rest.Forecast, past: Recording): Figure {
  const { time, value, limit, reached, kind } = forecast;
  const slopes = [forecast.slope_low, forecast.slope, forecast.slope_high];
  const ahead = Math.min(Math.max(((reached ?? Infinity) - time) * 1.3, 600), WEEK);
  const x = [localText(time), localText(time + ahead)];
  const [low, middle, high] = slopes.map(slope => [value, value + slope * ahead]);
  const unit = kind === 'cpu' ? '' : 'B';
  const series = past.series.find(
    it => it.name === forecast.series && it.labels['worker'] === forecast.worker
  );
  const edge = { type: 'scatter', mode: 'lines', x, line: { width: 0 }, hoverinfo: 'skip' };
  const min = Math.min(value, ...(series?.values ?? []));
  const room = Math.abs(limit - min) * 0.15;
  return {
    data: [
      { ...line('Measured', TEAL, unit), ...points(series, past.step) },
      { ...edge, y: low },
      { ...edge, y: high, fill: 'tonexty', fillcolor: `${TEAL}33` },
      { ...line('Expected', TEAL, unit), x, y: middle, line: { color: TEAL, dash: 'dash' } }
    ],
    layout: {
      ...LAYOUT,
      margin: { l: 56, r: 14, t: 6, b: 34 },
      xaxis: { type: 'date', fixedrange: true, showgrid: false },
      yaxis: {
        ...Y_AXIS,
        nticks: 4,
        range: [Math.max(min - room, 0), limit + room],
        tickformat: unit ? '.3~s' : '~r',
        ticksuffix: unit
      },
      annotations: [{ ...caption('limit', 0), yref: 'y', y: limit }],
      shapes: [
        {
          type: 'line',
          xref: 'paper',
          x0: 0,
          x1: 1,
          y0: limit,
          y1: limit,
          line: { color: RED, width: 1 }
        }
      ]
    }
  };
}
