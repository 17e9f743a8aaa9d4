// Runs jsonata.js in an isolate, for `vgd_kernel/toolkit/js/jsonata_reference.py`.
import jsonata from 'jsonata';

const host = globalThis.__host;
const MAX_CACHED = 1000;
const NUMBER = '\ue000number'; // tags NaN, Infinity, -0, undefined and holes, which JSON lacks
const INPUT = '\ue000input'; // tags the path of an input's object, so that Python returns the original

function revived(_, value) {
  if (typeof value !== 'object' || !value) return value;
  if (value[NUMBER] === 'hole') return undefined; // which deletes the item
  for (const key of Object.keys(value)) if (value[key]?.[NUMBER] === '') value[key] = undefined;
  return value[NUMBER] ? Number(value[NUMBER]) : value;
}
const parse = text => JSON.parse(text, text.includes('\\ue000number') ? revived : undefined);
function plain(_, value) {
  if (typeof value === 'number' && !Number.isFinite(value)) return { [NUMBER]: `${value}` };
  if (Object.is(value, -0)) return { [NUMBER]: '-0' };
  const isFunction =
    typeof value === 'function' || value?._jsonata_lambda || value?._jsonata_function;
  return isFunction ? null : value;
}

/** The message, the bindings, and the context values that the current evaluation has read. */
let inputs = [];

function resultText(result) {
  const places = new Map([[inputs, null]]);
  if (typeof result === 'object')
    for (const parent of places.keys())
      for (const [key, item] of Object.entries(parent))
        if (typeof item === 'object' && item && !places.has(item))
          places.set(item, [parent, Array.isArray(parent) ? Number(key) : key]);
  const pathOf = place => (place ? [...pathOf(places.get(place[0])), place[1]] : []);
  return JSON.stringify({ value: result }, function (key, value) {
    if (value === undefined && Array.isArray(this)) return { [NUMBER]: '' };
    const path = pathOf(places.get(value));
    return path.length > 1 ? { [INPUT]: path } : plain(key, value);
  });
}

function call(name, ...args) {
  const { value, error } = parse(host.ask(JSON.stringify([name, args], plain)));
  if (error !== undefined) throw new Error(error);
  if (name.endsWith('Context')) inputs.push(value);
  return value;
}
globalThis.window = {
  btoa: text => call('_base64encode', { 0: text }).v,
  atob: text => call('_base64decode', { 0: text }).v
};

const cache = new Map();
function compiled(definition) {
  if (cache.has(definition)) return cache.get(definition);
  const { source, functions, timeout } = JSON.parse(definition);
  const expression = jsonata(source, { timeout });
  // $map and its like pass as many arguments as a function declares.
  for (const name of functions)
    expression.assign(name, function (_) {
      if (!/^(flow|global)Context$/.test(name)) return call(name, ...arguments);
      return call(`_${name}`, ...arguments).v;
    });
  expression.registerFunction('clone', value => value && call('clone', value), '<(oa)-:o>');
  if (cache.size >= MAX_CACHED) cache.clear();
  cache.set(definition, expression);
  return expression;
}

let outcome = '';
async function evaluate(text) {
  try {
    inputs = parse(text);
    const expression = compiled(inputs.shift());
    outcome = resultText(inputs.length ? await expression.evaluate(...inputs) : undefined);
  } catch (error) {
    outcome = JSON.stringify({ error: String(error.message ?? error), code: error.code });
  }
}
host.enter = text => {
  void evaluate(text);
  return '';
};
host.settle = () => {
  const text = outcome;
  [outcome, inputs] = ['', []];
  return text;
};
