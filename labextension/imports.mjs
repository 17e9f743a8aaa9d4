// Checks the import rules of `src`; see `src/features/README.md`. Imports of types count too.
import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';

/** A layer may import itself and the layers before it. */
const LAYERS = ['model', 'canvas', 'extras', 'widget', 'lab'];

/** The only modules of the core that may import the generated lists of features. */
const ENTRY_POINTS = ['extras/index', 'widget/index', 'lab/index'];

const RELATIVE_IMPORT = /\b(?:from|import)\s*\(?\s*'(\.[^']*)\.js'/g;

/** Returns the rule violations in `sources`, which are keyed by their path relative to `src`. */
export function violations(sources) {
  const modules = new Map(
    Object.entries(sources).map(([path, text]) => [
      path.replace(/\.tsx?$/, ''),
      [...text.matchAll(RELATIVE_IMPORT)].map(([, to]) => posix.join(posix.dirname(path), to))
    ])
  );
  const found = [];
  const features = new Map();
  for (const [name, imported] of modules) {
    const from = placeOf(name);
    if (from.layer < 0) found.push(`${name} is in no layer. Use one of: ${LAYERS.join(', ')}.`);
    for (const target of imported) {
      const to = placeOf(target);
      const rule = brokenRule(name, from, target, to);
      if (rule) found.push(`${name} imports ${target}: ${rule}.`);
      if (from.feature && to.feature && from.feature !== to.feature) {
        features.set(from.feature, new Set(features.get(from.feature)).add(to.feature));
      }
    }
  }
  return [
    ...found,
    ...cycles(modules).map(cycle => `Import cycle: ${cycle}.`),
    ...cycles(features).map(cycle => `Cycle of features: ${cycle}.`)
  ];
}

function placeOf(name) {
  const [first, second, third] = name.split('/');
  if (first === 'features') return { feature: second, layer: LAYERS.indexOf(third) };
  if (name === 'generated/rest') return { layer: 0 };
  if (first === 'generated') return { isList: true, layer: LAYERS.indexOf(second) };
  return { layer: LAYERS.indexOf(first) };
}

function brokenRule(name, from, target, to) {
  if (to.layer > from.layer) return `the layers are ${LAYERS.join(' < ')}`;
  if (to.isList && !ENTRY_POINTS.includes(name)) return 'only entry points install features';
  if (!to.feature || to.feature === from.feature || from.isList) return '';
  if (!from.feature) return 'the core imports no feature';
  return target.endsWith('/api') ? '' : 'a feature imports only the api.ts of another';
}

function cycles(graph) {
  const found = [];
  const done = new Set();
  const visit = (node, path) => {
    if (path.includes(node)) found.push([...path.slice(path.indexOf(node)), node].join(' > '));
    else if (!done.has(node)) {
      for (const next of graph.get(node) ?? []) visit(next, [...path, node]);
      done.add(node);
    }
  };
  for (const node of graph.keys()) visit(node, []);
  return found;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const root = new URL('src/', import.meta.url);
  const sources = readdirSync(root, { recursive: true })
    .filter(path => /\.tsx?$/.test(path))
    .map(path => path.replaceAll('\\', '/'))
    .map(path => [path, readFileSync(new URL(path, root), 'utf-8')]);
  const found = violations(Object.fromEntries(sources));
  for (const text of found) console.error(text);
  process.exitCode = found.length > 0 ? 1 : 0;
}
