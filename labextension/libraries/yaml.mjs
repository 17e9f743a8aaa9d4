// Exposes js-yaml to `vgd_kernel/toolkit/js/libraries.py`.
import { dump, load } from 'js-yaml';

const isScalar = value =>
  value === null ||
  typeof value === 'string' ||
  typeof value === 'boolean' ||
  (typeof value === 'number' && Math.abs(value) < 2 ** 53);

/** Whether JSON can represent a value: it has no dates, bytes or aliases. */
function isTree(value, seen) {
  if (isScalar(value)) return true;
  if (typeof value !== 'object' || value instanceof Date || value instanceof Uint8Array)
    return false;
  return !seen.has(value) && seen.add(value) && Object.values(value).every(v => isTree(v, seen));
}

/** Encodes every non-scalar as `[kind, content]`. An alias is the index of its container. */
function tagged(value, numbers) {
  if (isScalar(value)) return value;
  if (value === undefined) return ['undefined', null];
  if (typeof value === 'number') return ['number', String(value)];
  if (value instanceof Date) return ['date', value.getTime()];
  if (value instanceof Uint8Array) return ['bytes', Array.from(value)];
  if (numbers.has(value)) return ['alias', numbers.get(value)];
  numbers.set(value, numbers.size);
  if (Array.isArray(value)) return ['list', value.map(item => tagged(item, numbers))];
  return ['map', Object.entries(value).map(([key, item]) => [key, tagged(item, numbers)])];
}

/** The inverse of `tagged`, for the values that Python sends. */
function untagged(value, containers) {
  if (!Array.isArray(value)) return value;
  const [kind, content] = value;
  if (kind === 'undefined') return undefined;
  if (kind === 'number') return Number(content);
  if (kind === 'date') return new Date(content);
  if (kind === 'bytes') return Uint8Array.from(content);
  if (kind === 'alias') return containers[content];
  const container = kind === 'list' ? [] : Object.create(null); // a key may be __proto__
  containers.push(container);
  for (const [key, item] of kind === 'list' ? content.entries() : content)
    container[key] = untagged(item, containers);
  return container;
}

globalThis.libraries.yaml = input => {
  if (typeof input !== 'string') return dump(untagged(input, []));
  const value = load(input);
  return isTree(value, new Set()) ? ['tree', value] : tagged(value, new Map());
};
