/** Maps Node-RED's `icon` field, a node's custom icon, to and from the editor's icons. */

import { textOf, type Entry } from '../model/entry.js';

/** Our icon to the name of Font Awesome 4 that Node-RED draws for it. */
const FONT_AWESOME: Readonly<Record<string, string>> = {
  inject: 'sign-in',
  debug: 'bug',
  function: 'code',
  change: 'exchange',
  switch: 'random',
  template: 'file-code-o',
  delay: 'hourglass-half',
  split: 'share-alt',
  join: 'compress',
  catch: 'warning',
  table: 'table',
  chart: 'bar-chart',
  notebook: 'book',
  link: 'link',
  status: 'heartbeat',
  complete: 'check-circle',
  comment: 'comment-o',
  bolt: 'bolt',
  clock: 'clock-o',
  file: 'file-text-o',
  globe: 'globe',
  database: 'database',
  gear: 'cog',
  robot: 'android',
  filter: 'filter',
  sort: 'sort-amount-asc',
  batch: 'clone',
  exec: 'terminal',
  map: 'map-o',
  search: 'search',
  lock: 'lock',
  power: 'power-off',
  info: 'info-circle',
  check: 'check',
  pencil: 'pencil',
  copy: 'copy'
};

/** Node-RED's built-in icon files. */
const PICTURES: Readonly<Record<string, string>> = {
  'alert.svg': 'catch',
  'batch.svg': 'batch',
  'bridge.svg': 'link',
  'cog.svg': 'gear',
  'comment.svg': 'comment',
  'db.svg': 'database',
  'debug.svg': 'debug',
  'feed.svg': 'status',
  'file.svg': 'file',
  'function.svg': 'function',
  'inject.svg': 'inject',
  'join.svg': 'join',
  'link-out.svg': 'link',
  'sort.svg': 'sort',
  'split.svg': 'split',
  'status.svg': 'status',
  'subflow.svg': 'subflow',
  'swap.svg': 'change',
  'switch.svg': 'switch',
  'template.svg': 'template',
  'timer.svg': 'clock',
  'trigger.svg': 'trigger',
  'white-globe.svg': 'globe'
};

const BY_FONT_NAME = new Map(Object.entries(FONT_AWESOME).map(([own, name]) => [name, own]));

/** Icons that a node can be given. */
export const PICKABLE: readonly string[] = Object.keys(FONT_AWESOME);

/** The `icon` field value for an editor icon, so that Node-RED shows an equivalent. */
export function iconField(icon: string): string {
  return `font-awesome/fa-${FONT_AWESOME[icon] ?? 'circle-o'}`;
}

/** The icon to draw for a node: its own, when it is known here, else that of its type. */
export function iconOf(entry: Entry, ofType: string | undefined): string {
  const [source, name = ''] = textOf(entry['icon']).split('/');
  const own =
    source === 'font-awesome' ? BY_FONT_NAME.get(name.replace(/^fa-/, '')) : PICTURES[name];
  return own ?? ofType ?? 'unknown';
}
