/** Finds the node type that opens a file, from the `browse` hints of its fields. */

import { isObject, type JsonObject } from './entry.js';
import type { NodeType, Palette } from './palette.js';
import { formFields, type Field } from './schema.js';

export interface Opener {
  readonly type: NodeType;
  readonly field: Field;
}

/** The type with the longest matching suffix; of equal ones, the first in the palette. */
export function openerOf(palette: Palette, fileName: string): Opener | null {
  const name = fileName.toLowerCase();
  let best: (Opener & { readonly length: number }) | null = null;
  for (const type of palette.values()) {
    if (type.config || !isObject(type.schema)) continue;
    for (const field of formFields(type.schema)) {
      for (const suffix of field.browse?.opens ?? []) {
        if (name.endsWith(suffix) && suffix.length > (best?.length ?? 0)) {
          best = { type, field, length: suffix.length };
        }
      }
    }
  }
  return best;
}

/** The values that make a field name a file; a field for several paths keeps those that it has. */
export function withPath(field: Field, current: unknown, path: string): JsonObject {
  if (field.kind === 'typed') return { [field.key]: path, [field.typeField]: 'str' };
  if (field.kind === 'texts') {
    const paths = Array.isArray(current) ? current.map(String) : [];
    return { [field.key]: [...paths.filter(each => each && each !== path), path] };
  }
  const before = field.browse?.many && typeof current === 'string' ? current.trim() : '';
  return { [field.key]: before ? `${before},${path}` : path };
}
