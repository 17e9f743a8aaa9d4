// Loads packages when a flow first needs them, and explains load failures.
'use strict';
const fs = require('node:fs');
const { createRequire } = require('node:module');
const path = require('node:path');
const { setTimeout: sleep } = require('node:timers/promises');
const border = require('../../../services/nodejs/scripts/border');
const blame = require('./blame');

const KEY = /^[@a-z][\w/:-]*(\.[\w-]+)+$/i;
const COMPILED = /\.node\b|bindings file|native build|NODE_MODULE_VERSION|node-gyp/;

/** How long after loading a package may still register a type. Node-RED waits without a limit. */
const LATE_TYPE_MS = 3000;
const POLL_MS = 20;

/** A package may return a promise when it is loaded; one that never settles holds up no other. */
function within(limitS, loading) {
  let timer;
  const late = new Promise((resolve, reject) => {
    const reason = `it was not ready after ${limitS} s. If it needs more, raise VGD_NODE_SILENCE_S`;
    timer = setTimeout(reject, limitS * 1000, reason);
  });
  return Promise.race([loading, late]).finally(() => clearTimeout(timer));
}

/** A script with a form beside it, as Node-RED's registry describes a package. */
function singleScript(module, file) {
  const { name, dir } = path.parse(file);
  const nodes = { [name]: { file, module, name, local: true } };
  return { name: module, path: dir, local: true, user: true, nodes, plugins: {}, icons: [] };
}

/** Add the folder of a package, and those of the packages whose nodes its subflows contain. */
function addFolders(folder, folders) {
  if (folders.includes(folder)) return;
  folders.push(folder);
  const manifest = path.join(folder, 'package.json');
  for (const name of require(manifest)['node-red']?.dependencies ?? []) {
    const places = createRequire(manifest).resolve.paths(name) ?? [];
    const place = places.find(each => fs.existsSync(path.join(each, name)));
    if (place) addFolders(path.join(place, name), folders);
  }
}

module.exports = (fromRuntime, loadS) => {
  const registry = fromRuntime('@node-red/registry');
  const { getFullNodeInfo } = fromRuntime('@node-red/registry/lib/registry');
  const { i18n } = fromRuntime('@node-red/util');
  const semver = fromRuntime('semver');
  const manifests = new Map();
  const errors = new Map();

  const nodes = path.dirname(fromRuntime.resolve('@node-red/nodes/package.json'));
  const namespaces = new Map();

  const scripts = new Map();
  const files = fromRuntime('@node-red/registry/lib/localfilesystem');
  const { getModuleFiles } = files;
  files.getModuleFiles = name =>
    scripts.has(name) ? { [name]: singleScript(name, scripts.get(name)) } : getModuleFiles(name);

  // Node-RED finds all packages before it loads one, so `RED.require` works in any order.
  const folders = new Map();
  const externalModules = fromRuntime('@node-red/registry/lib/externalModules');
  const requireExternal = externalModules.require;
  externalModules.require = name =>
    folders.has(name) ? require(folders.get(name)) : requireExternal(name);

  const errorOf = (name, set) => errors.get(name) ?? getFullNodeInfo(`${name}/${set}`)?.err;

  /** Wait for the types that packages register from a timer or a callback. */
  async function awaitLateTypes(entries, names) {
    const isLate = ({ type, _vgd }) =>
      names.includes(_vgd?.package) && !registry.get(type) && !errorOf(_vgd.package, _vgd.set);
    for (let ms = 0; ms < LATE_TYPE_MS && entries.some(isLate); ms += POLL_MS) await sleep(POLL_MS);
  }

  /** `sources`: folders or single scripts, by the names of their packages. */
  async function load(sources, entries, settings) {
    if (!i18n.catalog('node-red'))
      await i18n.registerMessageCatalog('node-red', path.join(nodes, 'locales'), 'messages.json');
    for (const { id, _vgd } of entries)
      if (_vgd) namespaces.set(id, _vgd.set ? `${_vgd.package}/${_vgd.set}` : _vgd.package);
    const added = Object.keys(sources).filter(name => !manifests.has(name));
    for (const name of added) folders.set(name, sources[name]);
    for (const [name, source] of Object.entries(sources)) {
      if (manifests.has(name)) continue;
      try {
        if (fs.statSync(source).isFile()) scripts.set(name, source);
        else addFolders(source, settings.nodesDir);
        manifests.set(name, scripts.has(name) ? {} : require(path.join(source, 'package.json')));
        if (!registry.getModuleInfo(name))
          await blame.load(name, () => within(loadS, registry.addModule(name)));
      } catch (error) {
        errors.set(name, error);
      }
      const failed = registry.getModuleInfo(name)?.nodes.find(set => set.err);
      if ((failed || errors.has(name)) && !entries.some(({ _vgd }) => _vgd?.package === name))
        border.notify('log', '', 'warn', whyNot(name, failed?.name));
    }
    await awaitLateTypes(entries, added);
  }

  /** Translate a status whose text is a message key, as Node-RED's editor does. */
  function wordsFor(id, status) {
    if (typeof status?.text !== 'string' || !KEY.test(status.text)) return '';
    const options = { ns: namespaces.get(id), lng: 'en-US', replace: status };
    const words = i18n.i.exists(status.text, options) && i18n._(status.text, options);
    return typeof words === 'string' ? words : '';
  }

  /** Describe a package's unmet Node.js or Node-RED version requirement, or return "". */
  function unmet(name) {
    const { engines, 'node-red': own } = manifests.get(name) ?? {};
    const needs = [
      ['Node.js', engines?.node, process.versions.node],
      ['Node-RED', own?.version, fromRuntime('@node-red/runtime/package.json').version]
    ];
    const need = needs.find(
      ([, range, has]) => semver.validRange(range) && !semver.satisfies(has, range)
    );
    return need ? `${name} asks for ${need[0]} ${need[1]}, and this is ${need[2]}` : '';
  }

  function explain(name, reason) {
    const text = reason.split('\n')[0];
    if (COMPILED.test(reason))
      return (
        `its compiled part is not built for this Node.js (${text.replace(/\. Tried:$/, '')}). ` +
        `Run its install scripts, which may need a C++ compiler: vgd palette add --scripts ${name}`
      );
    return unmet(name) ? `${unmet(name)} (${text}). Install a version that fits` : text;
  }

  function whyNot(name, set, type) {
    const error = errorOf(name, set);
    const reason = error ? blame.textOf(error) : `it does not register the type "${type}"`;
    return `${name} does not load: ${explain(name, reason)}`;
  }

  const warnings = () => Object.fromEntries([...manifests.keys()].map(name => [name, unmet(name)]));
  return { explain, load, warnings, whyNot, wordsFor };
};
