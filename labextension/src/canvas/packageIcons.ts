/** Resolves the icons of community nodes to a package image or the closest built-in icon. */

import { iconOf } from './nodeIcon.js';

/** Built-in icons, with patterns for similar Font Awesome and Node-RED icon names. */
const NEAREST: readonly (readonly [string, RegExp])[] = [
  ['clock', /clock|calendar|time|sun|moon/],
  ['chart', /chart|signal/],
  ['gauge', /tachometer|dashboard|thermometer|slider/],
  ['envelope', /envelope|mail|paper-plane|send/],
  ['chat', /comment|telegram|bell|bullhorn/],
  ['plug', /plug|serial|usb|wifi|bluetooth|microchip|sitemap/],
  ['power', /toggle|light|home/],
  ['table', /table|list|-th\b/],
  ['hand', /hand|pointer/],
  ['label', /font|text|cursor|tag|parser/],
  ['database', /db|server|hdd|save/],
  ['globe', /cloud|map|rss/],
  ['person', /user/],
  ['check', /check/],
  ['file', /file/]
];

const PICTURE = /^data:image\/[\w+]+;base64,[\w+/=]+$/;

export function isPicture(name: string): boolean {
  return name.startsWith('data:') && PICTURE.test(name);
}

/** The name of our icon for one of Node-RED (`font-awesome/fa-bell`, `timer.png`); else as it is. */
export function nearestIcon(name: string): string {
  if (!/[./]/.test(name)) return name;
  const icon = name.includes('/') ? name : `node-red/${name.replace(/\.png$/, '.svg')}`;
  const word = name.split('/').at(-1) ?? '';
  const nearest = NEAREST.find(([, words]) => words.test(word))?.[0] ?? 'package';
  return iconOf({ id: '', type: '', icon }, nearest);
}

/** Wraps a white Node-RED icon in an SVG that darkens it. */
export function darkened(picture: string): string {
  return (
    "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 24 24'><filter id='f'>" +
    "<feColorMatrix values='0 0 0 0 .007 0 0 0 0 .007 0 0 0 0 .007 0 0 0 .82 0'/></filter>" +
    `<image href='${picture}' width='24' height='24' filter='url(#f)'/></svg>`
  );
}
