/** Recognizes the export formats of other tools by their keys. Mirrors `model/flow.py`. */

import { isObject } from './entry.js';

const REBUILD = 'Its nodes cannot run here. Rebuild it with nodes from the palette.';

const FORMATS: readonly (readonly [string, readonly string[], string])[] = [
  ['an n8n workflow', ['nodes', 'connections'], REBUILD],
  ['a Flowise flow', ['nodes', 'edges'], REBUILD],
  ['an Elyra pipeline', ['doc_type', 'pipelines'], REBUILD],
  [
    'a Jupyter notebook',
    ['cells', 'nbformat'],
    '`vgd import NOTEBOOK` turns its cells into a flow.'
  ]
];

/** The name of a foreign format and advice for the user, or null if it is not recognized. */
export function foreignFormat(data: unknown): readonly [string, string] | null {
  if (!isObject(data)) return null;
  const inner = data['data'];
  if (isObject(inner) && 'nodes' in inner && 'edges' in inner) return ['a Langflow flow', REBUILD];
  const format = FORMATS.find(([, keys]) => keys.every(key => key in data));
  return format ? [format[0], format[2]] : null;
}
