// Plays cases on a real Node-RED, one after the other: the counterpart of `player.py`.
// It exchanges lines of JSON with `record.py`, which does the actions on files and sockets.
//
//   node recorder.cjs SOCKET_FD NODE_RED_FOLDER USER_FOLDER HTTP_PORT

const dns = require('node:dns');
const { once } = require('node:events');
const { createServer } = require('node:http');
const { createRequire } = require('node:module');
const { Socket, isIP } = require('node:net');
const { join } = require('node:path');
const { createInterface } = require('node:readline');
const { setTimeout: sleep } = require('node:timers/promises');
const { types } = require('node:util');

const [fd, folder, userDir, port] = process.argv.slice(2);
const fromNodeRed = createRequire(join(folder, 'red.js'));

// No name but localhost resolves, so a result does not depend on the machine's network.
const { lookup } = dns;
dns.lookup = (hostname, ...rest) => {
  if (isIP(hostname) || /^localhost$/i.test(hostname)) return lookup(hostname, ...rest);
  const details = { errno: -3008, code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname };
  const error = Object.assign(new Error(`getaddrinfo ENOTFOUND ${hostname}`), details);
  setImmediate(rest.at(-1), error);
};

const RED = fromNodeRed('./lib/red.js');
const LEVELS = { 10: 'fatal', 20: 'error', 30: 'warn', 40: 'info', 50: 'debug', 60: 'trace' };
const ID_PARENTS = ['parts', '_session', '_linkSource'];

const channel = new Socket({ fd: Number(fd) });
const tell = message => channel.write(JSON.stringify(message) + '\n');
const answers = new Map();
/** The case that is being played and its record; null between cases. */
let playing = null;

/** Returns a value as a record holds it; see `encode` in `player.py`. */
function encode(value, path = []) {
  if (value === undefined) return { $t: 'undefined' };
  if (typeof value === 'bigint') return { $t: 'bigint', v: String(value) };
  if (typeof value === 'function' || typeof value === 'symbol') return { $t: typeof value };
  if (typeof value === 'number' && !Number.isFinite(value)) return { $t: 'number', v: `${value}` };
  if (value === null || typeof value !== 'object') return value;
  if (Buffer.isBuffer(value)) return { $t: 'buffer', hex: value.toString('hex') };
  if (types.isDate(value)) return { $t: 'date', v: value.toJSON() ?? 'Invalid Date' };
  if (types.isNativeError(value))
    return { $t: 'error', name: value.name, message: value.message, code: value.code };
  const items = () => Array.from(value, item => encode(item, path));
  if (Array.isArray(value))
    return Array.from(value, item => (item === undefined ? null : encode(item, path)));
  if (types.isTypedArray(value)) return { $t: value[Symbol.toStringTag], v: items() };
  if (types.isMap(value)) return { $t: 'map', v: items() };
  if (types.isSet(value)) return { $t: 'set', v: items() };
  const isMessage = path.length === 0;
  const entries = Object.entries(value).flatMap(([key, item]) => {
    if (item === undefined || key === 'stack' || (isMessage && key === '_event')) return [];
    if (isMessage && (key === 'req' || key === 'res')) return [[key, { $t: key }]];
    const isId = key === '_msgid' || (key === 'id' && ID_PARENTS.includes(path.at(-1)));
    return [[key, isId && typeof item === 'string' ? { $id: item } : encode(item, [...path, key])]];
  });
  return Object.fromEntries(entries);
}

function decode(value) {
  if (Array.isArray(value)) return value.map(decode);
  if (value === null || typeof value !== 'object') return value;
  switch (value.$t) {
    case 'undefined':
      return undefined;
    case 'buffer':
      return Buffer.from(value.hex, 'hex');
    case 'number':
      return Number(value.v);
    case 'date':
      return new Date(value.v);
    case 'error':
      return new Error(value.message);
  }
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, decode(item)]));
}

function log({ level, id, msg }) {
  if (!id || !playing?.test.watch_log?.includes(LEVELS[level])) return;
  const isData = typeof msg === 'object' && !types.isNativeError(msg);
  const text = isData ? JSON.stringify(msg) : String(msg ?? '(undefined)');
  playing.record.logs.push({ level: LEVELS[level], id, msg: text });
}

function watch() {
  RED.hooks.add('onReceive', ({ destination: { id }, msg }) => {
    if (playing?.test.sinks.includes(id)) playing.record.got.push({ sink: id, msg: encode(msg) });
  });
  RED.events.on('node-status', ({ id, status }) => {
    if (!playing?.test.watch_status?.includes(id)) return;
    const { _session, ip, port, ...steady } = status ?? {};
    playing.record.statuses.push({ id, status: encode(steady, ['status']) });
  });
  RED.events.on('comms', ({ topic, data }) => {
    if (topic !== 'debug' || data.level || !playing?.test.watch_debug) return;
    const { z, _alias, ...shown } = data;
    playing.record.debugs.push(encode(shown, ['debug']));
  });
}

/** Deploys, and returns whether the flows have started. */
async function deploy(flows, deploymentType = 'full') {
  const { promise, resolve } = Promise.withResolvers();
  let hasStarted = false;
  const listener = ({ id, payload }) => {
    if (id === 'runtime-state') hasStarted = payload?.state === 'start';
    if (id === 'runtime-deploy') resolve();
  };
  RED.events.on('runtime-event', listener);
  await RED.runtime.flows.setFlows({ flows: { flows }, deploymentType });
  await promise;
  RED.events.off('runtime-event', listener);
  return hasStarted;
}

function ask(number, step) {
  tell({ number, step });
  return new Promise(resolve => answers.set(number, resolve));
}

async function act(number, step, record) {
  const post = async (path, body) => {
    const headers = { 'content-type': 'application/json' };
    const request = { do: 'http', method: 'POST', path, headers, body: JSON.stringify(body) };
    return { status: (await ask(number, request)).status };
  };
  let result;
  if (step.do === 'deploy') await deploy(step.flow, step.type);
  else if (step.do === 'press') result = await post(`/admin/inject/${step.node}`, step.body ?? {});
  else if (step.do === 'debug-state')
    result = await post(`/admin/debug/${step.node}/${step.state}`, {});
  else result = await ask(number, step);
  if (result) record.results.push({ step: number, ...result });
}

const contexts = fromNodeRed('@node-red/runtime/lib/nodes/context');

function readContext(query) {
  const context = contexts.get(query.scope === 'global' ? 'global' : query.id, query.flow);
  return { ...query, value: encode(context.get(query.key), ['context']) };
}

async function play(test) {
  const environment = { ...process.env };
  Object.assign(process.env, test.env);
  const record = { got: [], results: [], statuses: [], logs: [], debugs: [] };
  playing = { test, record };
  record.started = await deploy(test.flow);
  await sleep(test.after_deploy_ms ?? 0);
  const [begun, background] = [performance.now(), []];
  let before = 0;
  for (const [number, step] of test.inject.entries()) {
    // Steps of one moment are one turn.
    if (step.after_ms > before) await sleep(Math.max(0, begun + step.after_ms - performance.now()));
    before = Math.max(before, step.after_ms ?? 0);
    if (step.background) background.push(act(number, step, record));
    else if (step.do) await act(number, step, record);
    else RED.nodes.getNode(step.node)?.receive(decode(step.msg ?? {}));
  }
  await Promise.all(background);
  await sleep(test.wait_ms ?? 120);
  playing = null;
  record.context = test.read_context?.map(readContext);
  if (test.read_files) record.files = await ask(-1, { do: 'read', paths: test.read_files });

  await deploy([]);
  const shared = contexts.get('global');
  for (const key of shared.keys()) shared.set(key, undefined);
  for (const name of Object.keys(test.env ?? {})) delete process.env[name];
  Object.assign(process.env, environment);
  return record;
}

async function main() {
  const app = fromNodeRed('express')();
  const server = createServer(app);
  RED.init(server, {
    userDir,
    flowFile: 'flows.json',
    credentialSecret: false,
    uiPort: Number(port),
    httpAdminRoot: '/admin',
    httpNodeRoot: '/',
    disableEditor: true,
    functionGlobalContext: { seeded: 'from-settings' },
    functionExternalModules: true,
    externalModules: { palette: { allowInstall: false }, modules: { allowInstall: false } },
    socketReconnectTime: 300,
    mqttReconnectTime: 1000,
    telemetry: { enabled: false },
    logging: { record: { level: 'trace', handler: () => log } }
  });
  app.use('/admin', RED.httpAdmin);
  app.use('/', RED.httpNode);
  await Promise.all([once(RED.events, 'flows:started'), RED.start()]);
  await once(server.listen(Number(port), '127.0.0.1'), 'listening');
  watch();
  for await (const line of createInterface({ input: channel })) {
    const { test, number, result } = JSON.parse(line);
    if (test) play(test).then(record => tell({ record }));
    else answers.get(number)(result);
  }
  process.exit();
}

main();
