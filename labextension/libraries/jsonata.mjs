// Runs jsonata.js in an isolate, for `vgd_kernel/model/js/jsonata_reference.py`.
import jsonata from 'jsonata';

const host = globalThis.__host;
const MAX_CACHED = 1000;
const NUMBER = '\ue000number'; // tags NaN and Infinity, which JSON lacks

const revived = (_, value) => (value?.[NUMBER] ? Number(value[NUMBER]) : value);
const parse = text => JSON.parse(text, text.includes('\\ue000number') ? revived : undefined);
function plain(_, value) {
  if (typeof value === 'number' && !Number.isFinite(value)) return { [NUMBER]: `${value}` };
  const isFunction =
    typeof value === 'function' || value?._jsonata_lambda || value?._jsonata_function;
  return isFunction ? null : value;
}

function call(name, ...args) {
  const { value, error } = parse(host.ask(JSON.stringify([name, args], plain)));
  if (error !== undefined) throw new Error(error);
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
    const [definition, ...inputs] = parse(text);
    const expression = compiled(definition);
    const value = inputs.length ? await expression.evaluate(...inputs) : undefined;
    outcome = JSON.stringify({ value }, plain);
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
  outcome = '';
  return text;
};
