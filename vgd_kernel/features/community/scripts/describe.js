// `node describe.js FOLDER [SCRIPT]`: prints the node types of a package or script as JSON.
// Form scripts run in an empty VM context, where each unknown name is a self-returning stub.
'use strict';
const fs = require('node:fs');
const path = require('node:path');
const vm = require('node:vm');
const subflowTypes = require('./subflow-modules');

const LIMIT = { timeout: 1000 };
const LANGUAGES = ['en-US', 'en', 'en-GB'];
const SCRIPT = /<!--[\s\S]*?-->|<script\b([^>]*)>([\s\S]*?)<\/script\s*>/gi;

const [folder, single] = process.argv.slice(2);
const manifest = single ? {} : JSON.parse(read(folder, 'package.json'));
const sets = single ? { [path.parse(single).name]: single } : manifest['node-red'].nodes;
const problems = [];
const types = Object.create(null);

const anything = new Proxy(function () {}, {
  get(target, key) {
    if (key === Symbol.toPrimitive) return () => '';
    if (key === Symbol.iterator) return function* () {};
    if (key === 'toJSON') return () => undefined;
    return key === 'length' ? 0 : anything;
  },
  set: () => true,
  apply: () => anything,
  construct: () => anything
});
const over = own =>
  new Proxy(own, { get: (target, key) => (key in target ? target[key] : anything) });
const text = value => (typeof value === 'string' ? value : '');
const attribute = (head, name) =>
  new RegExp(`(?:^|\\s)${name}\\s*=\\s*(["'])(.*?)\\1`, 'i').exec(head)?.[2];

function read(...parts) {
  try {
    return fs.readFileSync(path.join(...parts), 'utf8').replace(/^\uFEFF/, '');
  } catch {
    return '';
  }
}

function localised(file, extension) {
  const name = path.basename(file, '.html') + extension;
  return LANGUAGES.map(code => read(path.dirname(file), 'locales', code, name)).find(Boolean) ?? '';
}

const formOf = set => path.join(folder, sets[set].replace(/\.[cm]?js$/, '.html'));

function messagesOf(set) {
  try {
    return JSON.parse(localised(formOf(set), '.json') || '{}');
  } catch {
    return {};
  }
}

/** Return a translator for `a.b.c` in a set's messages, or `PACKAGE/SET:a.b.c` in another's. */
function translator(own) {
  const catalogues = new Map();
  return key => {
    const [steps, namespace] = String(key).split(':').reverse();
    const named = namespace?.split('/').at(-1);
    const set = Object.hasOwn(sets, named) ? named : own;
    if (!catalogues.has(set)) catalogues.set(set, messagesOf(set));
    return text(steps.split('.').reduce((level, step) => level?.[step], catalogues.get(set)));
  };
}

/** Create a form's VM context. Its `$` records typed inputs and runs ready callbacks. */
function makeWorld(definitions, typed, translate) {
  const $ = selector => {
    if (typeof selector === 'function' && selector !== anything) selector($);
    const field = /^#node-(?:config-)?input-([\w-]+)$/.exec(text(selector))?.[1];
    const typedInput = options => {
      if (field && typeof options === 'object') typed.set(field, options);
      return anything;
    };
    return over({ typedInput, selector });
  };
  const registerType = (type, definition) => void definitions.set(type, definition);
  const RED = over({ nodes: over({ registerType, node: () => null }), _: translate });
  const world = vm.createContext({ RED, $: over($), jQuery: over($), console: anything });
  vm.runInContext('var window = globalThis, self = globalThis;', world);
  return world;
}

/** Run code, stubbing each undefined name, such as a library of the editor's page. */
function run(world, code) {
  for (let tries = 0; ; tries++) {
    try {
      return vm.runInContext(`{${code}\n}`, world, LIMIT);
    } catch (error) {
      const name = /^(\S+) is not defined/.exec(error?.message)?.[1];
      if (!name || tries > 50) throw error;
      world[name] = anything;
    }
  }
}

/** The value of a property that may be a function of the node. */
function evaluate(world, value, node, ...parameters) {
  if (typeof value !== 'function') return value;
  world.__call = () => value.apply(node, parameters);
  try {
    return run(world, '__call()');
  } catch {
    return undefined;
  }
}

/** A typed input with one type that has options is a list to choose from: values and labels. */
function choices(types) {
  const [only, other] = Array.isArray(types) ? types : [];
  if (other || only?.multiple || !Array.isArray(only?.options)) return [];
  return only.options.map(option => [String(option?.value ?? option), text(option?.label)]);
}

function typedInputs(typed) {
  const names = list => (Array.isArray(list) ? list.map(type => text(type?.value ?? type)) : []);
  const typeField = option => /input-([\w-]+)$/.exec(text(option?.selector ?? option))?.[1] ?? '';
  const describe = options => ({
    types: names(options.types).filter(Boolean),
    typeField: typeField(options.typeField),
    default: text(options.default),
    choices: choices(options.types)
  });
  return Object.fromEntries([...typed].map(([field, options]) => [field, describe(options)]));
}

/** `var(--name)` as one of the package's forms defines it. */
function resolveColor(color) {
  const name = /^var\((--[\w-]+)/.exec(color)?.[1];
  if (!name) return color;
  const rule = new RegExp(`${name}\\s*:\\s*([^;}]+)`);
  for (const set of Object.keys(sets)) {
    const match = rule.exec(read(formOf(set)));
    if (match) return match[1];
  }
  return '';
}

function describeType(definition, { world, typed, translate }, form) {
  const defaults = Object.entries(definition.defaults ?? {});
  const values = Object.fromEntries(defaults.map(([key, field]) => [key, field?.value]));
  const node = () => ({ ...values, _: translate, _def: definition, credentials: {} });
  const of = (value, ...parameters) => evaluate(world, value, node(), ...parameters);
  const isText = ([key, field]) =>
    key !== 'name' && !field?.type && typeof field?.value === 'string';
  const places = Object.fromEntries(defaults.filter(isText).map(([key]) => [key, `{${key}}`]));
  const outputs = Math.min(Math.max(Math.trunc(definition.outputs) || 0, 0), 1000);
  const { outputLabels } = definition;
  const portLabel = (_, port) =>
    Array.isArray(outputLabels) ? outputLabels[port] : of(outputLabels, port);
  typed.clear();
  of(definition.oneditprepare);
  const fact = ([key, field]) => ({
    key,
    value: field?.value,
    configType: text(field?.type),
    isRequired: field?.required === true
  });
  const keys = [...form.matchAll(/data-i18n\s*=\s*["']([^"']+)/g)].flatMap(match =>
    match[1].split(';').map(key => key.replace(/^\[\w+\]/, ''))
  );
  return {
    category: text(definition.category),
    color: resolveColor(text(definition.color)),
    icon: text(of(definition.icon)),
    alignRight: definition.align === 'right',
    inputs: Number(definition.inputs) > 0 ? 1 : 0,
    outputs,
    outputLabels: Array.from({ length: outputs }, portLabel).map(text),
    paletteLabel: text(of(definition.paletteLabel)),
    labels: [evaluate(world, definition.label, { ...node(), ...places }), of(definition.label)].map(
      text
    ),
    fields: defaults.map(fact),
    credentials: Object.entries(definition.credentials ?? {}).map(each => ({
      key: each[0],
      isSecret: each[1]?.type !== 'text',
      isRequired: each[1]?.required === true
    })),
    typed: typedInputs(typed),
    form,
    texts: Object.fromEntries(keys.map(key => [key, translate(key)]))
  };
}

/** The forms, help texts and scripts of a set. Scripts may be in the package's `resources`. */
function partsOf(file) {
  const [forms, helps, scripts] = [new Map(), new Map(), []];
  for (const [, head, body] of (read(file) + localised(file, '.html')).matchAll(SCRIPT)) {
    if (head === undefined) continue;
    const [form, help] = ['data-template-name', 'data-help-name'].map(key => attribute(head, key));
    const [kind, source, language] = ['type', 'src', 'data-lang'].map(key => attribute(head, key));
    if (form) forms.set(form, body);
    else if (help) {
      if (!helps.has(help) || !language || LANGUAGES.includes(language))
        helps.set(help, { help: body, helpIsMarkdown: kind === 'text/markdown' });
    } else if (!kind || /javascript|module/i.test(kind)) {
      const resource = source?.split(`resources/${manifest.name}/`)[1]?.split('?')[0];
      const code = resource ? read(folder, 'resources', resource) : body;
      scripts.push({ code, isLibrary: Boolean(resource) && !code.includes('registerType') });
    }
  }
  return { forms, helps, scripts };
}

function runScripts(scripts, translate) {
  const [definitions, typed, errors] = [new Map(), new Map(), []];
  const world = makeWorld(definitions, typed, translate);
  for (const { code } of scripts) {
    try {
      run(world, code);
    } catch (error) {
      errors.push(String(error?.message));
    }
  }
  return { definitions, errors, translate, typed, world };
}

/** Yield each `registerType` call in a script that names its type, as the type and the code. */
function* registrations(code, isWanted) {
  for (const match of code.matchAll(/RED\.nodes\.registerType\(\s*(["'])(.+?)\1/g)) {
    if (!isWanted(match[2])) continue;
    // The call ends at the first parenthesis with which it compiles.
    for (let end = match.index; (end = code.indexOf(')', end) + 1);) {
      const call = code.slice(match.index, end);
      try {
        vm.compileFunction(call);
      } catch {
        continue;
      }
      yield [match[2], call];
      break;
    }
  }
}

/** Register the types that a form would register later, after a timer or a request. */
function registerLateTypes(page, { forms, scripts }, runtimeCode) {
  const isLate = type =>
    forms.has(type) && !page.definitions.has(type) && runtimeCode.includes(type);
  for (const { code } of scripts)
    for (const [type, call] of registrations(code, isLate)) {
      try {
        run(page.world, call);
      } catch (error) {
        page.errors.push(`${type}: ${error?.message}`);
      }
    }
}

function describeSubflows(set) {
  const page = runScripts([], translator(set));
  const script = path.join(folder, sets[set]);
  try {
    for (const { type, definition, form, ...rest } of subflowTypes(script, over))
      types[type] = { set, html: formOf(set), ...describeType(definition, page, form), ...rest };
  } catch (error) {
    problems.push(`${sets[set]}: ${error?.message}`);
  }
}

function describeSet(set) {
  const html = formOf(set);
  const { forms, helps, scripts } = partsOf(html);
  if (read(folder, sets[set]).includes('registerSubflow')) describeSubflows(set);
  let page = runScripts(scripts, translator(set));
  // A real library may fail on the stubbed page, so retry without libraries.
  const own = scripts.filter(script => !script.isLibrary);
  if (page.errors.length && own.length < scripts.length) {
    const bare = runScripts(own, page.translate);
    if (bare.definitions.size > page.definitions.size) page = bare;
  }
  if (!page.errors.length) registerLateTypes(page, { forms, scripts }, read(folder, sets[set]));
  problems.push(...page.errors.map(error => `${path.basename(html)}: ${error}`));
  // A form whose script failed still shows that the type exists.
  for (const type of page.errors.length ? forms.keys() : []) {
    const category = forms.get(type).includes('node-config-input-') ? 'config' : '';
    if (!page.definitions.has(type))
      page.definitions.set(type, { category, inputs: 1, outputs: 1 });
  }
  for (const [type, definition] of page.definitions) {
    try {
      const facts = describeType(definition, page, forms.get(type) ?? '');
      types[type] = JSON.parse(JSON.stringify({ set, html, ...facts, ...helps.get(type) }));
    } catch (error) {
      problems.push(`${type}: ${error?.message}`);
    }
  }
}

Object.keys(sets).forEach(describeSet);
process.on('unhandledRejection', () => {});
process.stdout.write(`\n${JSON.stringify({ types, problems })}`, () => process.exit(0));
