// Loads a function node's modules from the flow's folder, its ancestors, or the palette.
'use strict';
const fs = require('node:fs');
const { createRequire } = require('node:module');
const path = require('node:path');
const { types } = require('node:util');
const vm = require('node:vm');

const ONLY_BY_IMPORT = /^ERR_(REQUIRE_ESM|REQUIRE_ASYNC_MODULE|PACKAGE_PATH_NOT_EXPORTED)$/;

/** The default export of an ES module, if it has one, as in Node-RED. */
const main = exported => (types.isModuleNamespaceObject(exported) && exported.default) || exported;

const packageOf = name => /^(?:@[^/]+\/)?[^/]+/.exec(name)[0];

function has(folder, name) {
  try {
    return fs.existsSync(path.join(folder, 'node_modules', packageOf(name)));
  } catch {
    return false; // it may not be read
  }
}

/** The folder to resolve from. Checks the disk, because Node.js caches failed lookups. */
function homeOf(name, folder, palette) {
  for (let place = folder; !has(place, name); place = path.dirname(place))
    if (place === path.dirname(place)) return palette && has(palette, name) ? palette : folder;
  return folder;
}

function explained(error, name, folder) {
  const missing = /^Cannot find module '([^']+)'/.exec(error?.message)?.[1];
  if (missing === name)
    return new Error(
      `Cannot find module '${name}'; expected it in the palette or below ${folder}. ` +
        `Install it in the palette manager, or run: vgd palette add ${packageOf(name)}`
    );
  return new Error(`The module '${name}' did not load: ${String(error).split('\n')[0]}`);
}

async function load(name, folder, palette) {
  const filename = path.join(homeOf(name, folder, palette), 'function.js');
  try {
    try {
      return main(createRequire(filename)(name));
    } catch (error) {
      if (!ONLY_BY_IMPORT.test(error?.code)) throw error;
    }
    const importModuleDynamically = vm.constants?.USE_MAIN_CONTEXT_DEFAULT_LOADER;
    if (!importModuleDynamically)
      throw new Error('It needs a newer Node.js: pip install "visualgriddev[nodejs]"');
    const imported = vm.runInThisContext('name => import(name)', {
      filename,
      importModuleDynamically
    });
    return main(await imported(name));
  } catch (error) {
    throw explained(error, name, folder);
  }
}

module.exports = { load };
