// Runs the functions of settings.js for requests that Python serves (../settings_server.py).
'use strict';
const { createRequire } = require('node:module');
const path = require('node:path');
const { json } = require('node:stream/consumers');
const border = require('../../../services/nodejs/scripts/border');
const relayed = require('./relayed');

const options = JSON.parse(process.argv.pop());
const settings = require('./settings').load(options);
const adminAuth = { ...settings.adminAuth, ...settings.adminAuth?.module };
const fromRuntime = name => createRequire(path.join(options.runtime, 'package.json'))(name);

/** The handlers of a layer. A guard that the file no longer has makes Express throw. */
function handlersOf({ setting, index, folder }) {
  if (setting === 'httpAdminCors')
    return fromRuntime('cors')(settings.httpAdminCors ?? { origin: false });
  if (index === undefined) return settings[setting];
  const entry = [settings.httpStatic].flat()[index];
  if (setting === 'httpStaticCors')
    return fromRuntime('cors')(entry.cors || settings.httpStaticCors || { origin: false });
  return [entry.middleware || [], fromRuntime('express').static(folder, entry.options)];
}

const apps = options.layers.map(layer =>
  relayed
    .createApp(fromRuntime('express'), settings)
    .use(layer.root || '/', handlersOf(layer))
    .use(relayed.passOn)
);

async function findUser(name, req, res) {
  try {
    const user = await adminAuth[name](...(await json(req)));
    const { username, password, permissions, token } = user || {};
    res.end(JSON.stringify(user ? { username, password, permissions, token } : null));
  } catch (error) {
    res.writeHead(500).end(String(error));
  }
}

process.on('unhandledRejection', error => console.error(error));
relayed
  .createServer()
  .on('request', (req, res) => {
    const { layer, call } = relayed.callerOf(req);
    return call ? findUser(call, req, res) : apps[layer](req, res);
  })
  .listen(options.address, () => border.notify('ready'));
border.listen({});
