/** The editor's SVG icons: strokes on a 24 by 24 grid in the current text color. */

import type { JSX } from 'react';
import { darkened, isPicture, nearestIcon } from './packageIcons.js';

/** Path data by name. Names of node types' icons first, then those of the canvas's own buttons. */
const PATHS: Readonly<Record<string, string>> = {
  inject: 'M3 12h11 M10 7l5 5-5 5 M19 4v16',
  debug:
    'M8 9h8v6a4 4 0 0 1-8 0z M9 9a3 3 0 0 1 6 0 M3 13h5 M16 13h5 M5 7l3 3 M19 7l-3 3 M5 20l3-3 M19 20l-3-3',
  function: 'M14 5h-1a3 3 0 0 0-3 3v8a3 3 0 0 1-3 3H6 M7 12h7',
  change: 'M4 8h13 M13 4l4 4-4 4 M20 16H7 M11 12l-4 4 4 4',
  switch: 'M3 12h6 M9 12l6-6h6 M9 12l6 6h6 M18 3l3 3-3 3 M18 15l3 3-3 3',
  template:
    'M8 4H7a2 2 0 0 0-2 2v4l-2 2 2 2v4a2 2 0 0 0 2 2h1 M16 4h1a2 2 0 0 1 2 2v4l2 2-2 2v4a2 2 0 0 1-2 2h-1',
  delay: 'M12 21a8 8 0 1 0 0-16 8 8 0 0 0 0 16z M12 9v4l3 2 M9 2h6',
  split: 'M3 12h7 M14 5h7 M14 12h7 M14 19h7 M10 12l4-7 M10 12l4 7',
  join: 'M21 12h-7 M3 5h7 M3 12h7 M3 19h7 M10 5l4 7 M10 19l4-7',
  catch: 'M12 3l9 16H3z M12 10v4 M12 16.5v.5',
  python:
    'M8 7V5a2 2 0 0 1 2-2h4a2 2 0 0 1 2 2v5a2 2 0 0 1-2 2h-4a2 2 0 0 0-2 2v5a2 2 0 0 0 2 2h4a2 2 0 0 0 2-2v-2 M12 7H6a2 2 0 0 0-2 2v5a2 2 0 0 0 2 2h2 M12 17h6a2 2 0 0 0 2-2v-5a2 2 0 0 0-2-2h-2',
  table: 'M4 5h16v14H4z M4 10h16 M4 14.5h16 M10 5v14',
  chart: 'M4 4v16h16 M8 16v-4 M12 16V8 M16 16v-6',
  notebook: 'M6 3h12a1 1 0 0 1 1 1v16a1 1 0 0 1-1 1H6z M9 3v18 M4 7h2 M4 12h2 M4 17h2 M12 8h4',
  link: 'M10 14a4 4 0 0 0 6 0l3-3a4 4 0 0 0-6-6l-1 1 M14 10a4 4 0 0 0-6 0l-3 3a4 4 0 0 0 6 6l1-1',
  status: 'M3 12h4l3-7 4 14 3-7h4',
  complete: 'M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18z M8 12l3 3 5-6',
  comment: 'M4 5h16v11H10l-4 4v-4H4z',
  junction: 'M12 16a4 4 0 1 0 0-8 4 4 0 0 0 0 8z M2 12h6 M16 12h6',
  bolt: 'M13 2L5 14h6l-1 8 8-12h-6z',
  history: 'M4 12a8 8 0 1 0 2.5-5.8 M4 4v4h4 M12 8v4l3 2',
  commit: 'M12 15.5a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7z M12 2v6.5 M12 15.5V22',
  clock: 'M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18z M12 7v5l4 2',
  file: 'M6 3h8l4 4v14H6z M14 3v4h4 M9 12h6 M9 16h6',
  globe: 'M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18z M3 12h18 M12 3c3 3 3 15 0 18 M12 3c-3 3-3 15 0 18',
  database: 'M4 6c0-4 16-4 16 0v12c0 4-16 4-16 0z M4 6c0 4 16 4 16 0 M4 12c0 4 16 4 16 0',
  gear: 'M12 15a3 3 0 1 0 0-6 3 3 0 0 0 0 6z M12 3v3 M12 18v3 M3 12h3 M18 12h3 M5.6 5.6l2.2 2.2 M16.2 16.2l2.2 2.2 M18.4 5.6l-2.2 2.2 M7.8 16.2l-2.2 2.2',
  robot: 'M5 8h14v11H5z M12 8V4 M10 4h4 M9 12.5v1 M15 12.5v1 M9 16h6 M2 12v4 M22 12v4',
  chat: 'M3 4h13v9H8l-3 3v-3H3z M19 9h2v9h-2v3l-3-3h-6v-2',
  document: 'M8 3h7l4 4v11H8z M15 3v4h4 M5 7v14h11 M11 11h5 M11 14h5',
  vector: 'M4 20L18 6 M12 6h6v6 M4 20h16 M4 20V4',
  graph:
    'M12 7a2 2 0 1 0 0-4 2 2 0 0 0 0 4z M5 21a2 2 0 1 0 0-4 2 2 0 0 0 0 4z M19 21a2 2 0 1 0 0-4 2 2 0 0 0 0 4z M11 7L6 17 M13 7l5 10 M7 19h10',
  person: 'M12 11a4 4 0 1 0 0-8 4 4 0 0 0 0 8z M4 21a8 7 0 0 1 16 0',
  tool: 'M15 3a5 5 0 0 0-4.6 7L3 17.5 6.5 21 14 13.6A5 5 0 0 0 21 8l-3 3-3-1-1-3z',
  package: 'M12 3l8 4.5v9L12 21l-8-4.5v-9z M4 7.5l8 4.5 8-4.5 M12 12v9',
  plug: 'M9 3v5 M15 3v5 M6 8h12v4a6 6 0 0 1-12 0z M12 18v3',
  unknown: 'M9 9a3 3 0 1 1 4.5 2.6c-1 .6-1.5 1.2-1.5 2.4 M12 17.5v.5',
  filter: 'M4 5h16l-6 8v6l-4-2v-4z',
  range: 'M4 17L20 7 M4 7v10 M20 7v10',
  trigger: 'M3 17h5V7h8v10h5',
  sort: 'M7 4v16 M3 16l4 4 4-4 M13 7h8 M13 12h6 M13 17h4',
  batch: 'M4 4h10v10H4z M8 17h9V8 M11 20h9v-9',
  exec: 'M4 5h16v14H4z M7 9l3 3-3 3 M12 15h5',
  run: 'M7 4l12 8-12 8z',
  stop: 'M6 6h12v12H6z',
  deploy: 'M12 16V4 M7 9l5-5 5 5 M5 20h14',
  undo: 'M8 5L3 10l5 5 M3 10h11a6 6 0 0 1 0 12h-3',
  redo: 'M16 5l5 5-5 5 M21 10H10a6 6 0 0 0 0 12h3',
  trash: 'M4 7h16 M9 7V4h6v3 M6 7l1 13h10l1-13 M10 11v6 M14 11v6',
  copy: 'M9 9h11v11H9z M5 15H4V4h11v1',
  layout: 'M3 9h6v6H3z M15 3h6v6h-6z M15 15h6v6h-6z M9 12h3 M15 6h-3v12h3',
  large: 'M14 4h6v6 M20 4l-7 7 M10 20H4v-6 M4 20l7-7',
  dock: 'M3 5h18v14H3z M12 5v14 M6 9h3 M6 12h3',
  fit: 'M4 9V4h5 M20 9V4h-5 M4 15v5h5 M20 15v5h-5',
  plus: 'M12 5v14 M5 12h14',
  minus: 'M5 12h14',
  map: 'M4 4h16v16H4z M13 12h5v5h-5z',
  grid: 'M4 9h16 M4 15h16 M9 4v16 M15 4v16',
  search: 'M10.5 17a6.5 6.5 0 1 0 0-13 6.5 6.5 0 0 0 0 13z M15.5 15.5L21 21',
  close: 'M6 6l12 12 M18 6L6 18',
  up: 'M6 15l6-6 6 6',
  down: 'M6 9l6 6 6-6',
  right: 'M9 6l6 6-6 6',
  grip: 'M9 6h.01 M15 6h.01 M9 12h.01 M15 12h.01 M9 18h.01 M15 18h.01',
  left: 'M15 6l-6 6 6 6',
  star: 'M12 4l2.5 5.2 5.7.8-4.1 4 1 5.6-5.1-2.7-5.1 2.7 1-5.6-4.1-4 5.7-.8z',
  import: 'M12 3v11 M7 9l5 5 5-5 M5 20h14',
  export: 'M12 14V3 M7 8l5-5 5 5 M5 20h14',
  replace: 'M4 7h10 M11 4l3 3-3 3 M20 17H10 M13 14l-3 3 3 3',
  pause: 'M8 5v14 M16 5v14',
  palette: 'M4 4h6v6H4z M14 4h6v6h-6z M4 14h6v6H4z M14 14h6v6h-6z',
  pencil: 'M4 20l1-5L16 4l4 4L9 19z M13 7l4 4',
  info: 'M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18z M12 11v6 M12 7v.5',
  hand: 'M8 12V5.5a1.5 1.5 0 0 1 3 0V11 M11 11V4.5a1.5 1.5 0 0 1 3 0V11 M14 11V6a1.5 1.5 0 0 1 3 0v7c0 5-2 8-6 8-3 0-4-2-7-7a1.5 1.5 0 0 1 2.5-1.5L8 14',
  box: 'M4 8V4h4 M10.5 4h3 M16 4h4v4 M20 10.5v3 M20 16v4h-4 M13.5 20h-3 M8 20H4v-4 M4 13.5v-3',
  lasso:
    'M12 4c6 0 9 2.5 9 5.5S17 15 12 15s-9-2.5-9-5.5S6 4 12 4z M8 14.5c-2 1-2 3.5.5 3.5s2 3-.5 3',
  heal: 'M3 12h4 M17 12h4 M9 8l6 8 M15 8l-6 8',
  detach: 'M3 18h18 M8 4h8v7H8z M12 11v3',
  zoom: 'M10.5 17a6.5 6.5 0 1 0 0-13 6.5 6.5 0 0 0 0 13z M15.5 15.5L21 21 M8 10.5h5 M10.5 8v5',
  lock: 'M6 11h12v9H6z M8.5 11V8a3.5 3.5 0 0 1 7 0v3',
  hide: 'M3 12c4-7 14-7 18 0-4 7-14 7-18 0z M5 4l14 16',
  cut: 'M7 9a3 3 0 1 0 0-6 3 3 0 0 0 0 6z M7 21a3 3 0 1 0 0-6 3 3 0 0 0 0 6z M9.5 8L20 18 M9.5 16L20 6',
  paste: 'M8 5H5v16h14V5h-3 M8 3h8v4H8z',
  'align-left': 'M4 4v16 M8 7h12 M8 16h7',
  'align-right': 'M20 4v16 M4 7h12 M9 16h7',
  'align-top': 'M4 4h16 M7 8v12 M16 8v7',
  'align-bottom': 'M4 20h16 M7 4v12 M16 9v7',
  'align-centre': 'M12 3v18 M5 8h14 M8 16h8',
  'align-middle': 'M3 12h18 M8 5v14 M16 8v8',
  'distribute-across': 'M4 4v16 M20 4v16 M12 7v10',
  'distribute-down': 'M4 4h16 M4 20h16 M7 12h10',
  group: 'M4 8V4h4 M16 4h4v4 M20 16v4h-4 M8 20H4v-4 M8 9h5v5H8z M12 12h4v4h-4z',
  ungroup: 'M4 4h10v10H4z M10 18v2h10V10h-2',
  merge: 'M4 4h9v9H4z M11 11h9v9h-9z',
  label: 'M4 7V5h12v2 M10 5v13 M8 18h4 M19 10v8',
  resize: 'M20 9L9 20 M20 15l-5 5',
  enter: 'M4 5h6 M4 19h6 M4 5v14 M9 12h11 M16 8l4 4-4 4',
  exit: 'M20 5h-6 M20 19h-6 M20 5v14 M4 12h11 M11 8l4 4-4 4',
  subflow: 'M3 8h7v8H3z M14 8h7v8h-7z M10 12h4 M5.5 12h2 M16.5 12h2',
  more: 'M4 12a1 1 0 1 0 2 0 1 1 0 1 0-2 0 M11 12a1 1 0 1 0 2 0 1 1 0 1 0-2 0 M18 12a1 1 0 1 0 2 0 1 1 0 1 0-2 0',
  command: 'M5 7l5 5-5 5 M12 17h7',
  check: 'M5 12l5 5L19 7',
  none: '',
  power: 'M12 3v9 M6.5 7a8 8 0 1 0 11 0',
  path: 'M4 7h6 M4 12h10 M14 17h6 M10 7v10h4',
  heat: 'M12 3c1 4 6 6 6 11a6 6 0 0 1-12 0c0-3 2-4 3-6 1 2 2 2 3 2 0-3-1-4 0-7z',
  gauge: 'M4 18a9 9 0 1 1 16 0 M12 15l4-6',
  'run-this': 'M9 8l6 4-6 4z M4 4h16v16H4z',
  'run-from': 'M4 5v14 M9 6l9 6-9 6z',
  'run-to': 'M4 6l9 6-9 6z M19 5v14',
  breakpoint: 'M12 19a7 7 0 1 0 0-14 7 7 0 0 0 0 14z',
  step: 'M5 5l8 7-8 7z M17 5v14',
  record: 'M12 18a6 6 0 1 0 0-12 6 6 0 0 0 0 12z M12 22a10 10 0 1 0 0-20 10 10 0 0 0 0 20z',
  eye: 'M2 12c4-7 16-7 20 0-4 7-16 7-20 0z M12 15a3 3 0 1 0 0-6 3 3 0 0 0 0 6z',
  refresh: 'M20 11a8 8 0 1 0-2 6 M20 4v7h-7',
  download: 'M12 4v12 M7 11l5 5 5-5 M5 20h14',
  folder: 'M3 6h6l2 3h10v10H3z',
  first: 'M6 5v14 M18 5l-9 7 9 7z',
  back: 'M16 5l-9 7 9 7z',
  forward: 'M8 5l9 7-9 7z',
  pin: 'M9 4h6l-1 6 4 3H6l4-3z M12 13v7',
  send: 'M12 19V5 M6 11l6-6 6 6',
  image: 'M4 5h16v14H4z M4 16l5-5 4 4 2-2 5 5 M15.5 9v.1',
  paperclip: 'M17 7v9a5 5 0 0 1-10 0V6a3.3 3.3 0 0 1 6.6 0v10a1.6 1.6 0 0 1-3.2 0V7',
  flask: 'M9 3h6 M10 3v6L5 19a1.4 1.4 0 0 0 1.3 2h11.400a1.4 1.4 0 0 0 1.3-2L14 9V3 M7 15h10',
  like: 'M3 10h4v10H3z M7 10l4-7a3 3 0 0 1 3 3v3h5a2 2 0 0 1 2 2l-1.5 7a2.5 2.5 0 0 1-2.5 2H7',
  dislike: 'M3 14h4V4H3z M7 14l4 7a3 3 0 0 0 3-3v-3h5a2 2 0 0 0 2-2l-1.5-7A2.5 2.5 0 0 0 17 4H7',
  envelope: 'M3 6h18v12H3z M3 7l9 6 9-6',
  press: 'M8 5l9 7-9 7z',
  on: 'M5 5h14v14H5z',
  off: 'M5 5h14v14H5z'
};

const SOLID = new Set(['run', 'stop', 'press', 'on']);

export function Icon({ name, size = 16 }: { name: string; size?: number }): JSX.Element {
  if (isPicture(name)) {
    const style = {
      background: 'currentColor',
      mask: `url(${name}) center / contain no-repeat`
    };
    return <svg className="vgd-icon" width={size} height={size} style={style} aria-hidden="true" />;
  }
  return (
    <svg
      className="vgd-icon"
      width={size}
      height={size}
      viewBox="0 0 24 24"
      fill={SOLID.has(name) ? 'currentColor' : 'none'}
      stroke="currentColor"
      strokeWidth={1.8}
      strokeLinecap="round"
      strokeLinejoin="round"
      aria-hidden="true"
    >
      <path d={PATHS[nearestIcon(name)] ?? PATHS['unknown']} />
    </svg>
  );
}

/** Caches icons as CSS images, because an element per node makes a large tab slow to pan. */
const pictures = new Map<string, string>();

/** The `background-image` value for a dark icon on a node's colored background. */
export function iconPicture(name: string): string {
  const known = pictures.get(name);
  if (known !== undefined) return known;
  const ink = "stroke='#141414' stroke-opacity='.82' stroke-width='1.8'";
  const fill = SOLID.has(name) ? "fill='#141414' fill-opacity='.82'" : "fill='none'";
  const path = PATHS[nearestIcon(name)] ?? PATHS['unknown'] ?? '';
  const svg = isPicture(name)
    ? darkened(name)
    : `<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 24 24' ${fill} ${ink} ` +
      `stroke-linecap='round' stroke-linejoin='round'><path d='${path}'/></svg>`;
  const picture = `url("data:image/svg+xml,${encodeURIComponent(svg)}")`;
  pictures.set(name, picture);
  return picture;
}

/** The path data of an icon. */
export function iconPath(name: string): string {
  return PATHS[name] ?? '';
}

export const ICON_NAMES: readonly string[] = Object.keys(PATHS);
