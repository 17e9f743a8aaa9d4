// The Node.js sidecar's entry point: runs the tabs with community nodes for ../sidecar.py.
//
// Node-RED's own runtime loads, starts, wires and closes their nodes. Errors and statuses reach
// the catch and status nodes here, and also go to Python, which logs and counts them.
'use strict';
const { createRequire, enableCompileCache, flushCompileCache } = require('node:module');
const path = require('node:path');
const { isNativeError } = require('node:util/types');
const border = require('../../../services/nodejs/scripts/border');
const blame = require('./blame');
const contexts = require('./contexts');
const core = require('./core');
const flatFlow = require('./flat-flow');
const originals = require('./originals');
const renewals = require('./credentials');
const wires = require('./wires');
const web = require('./web');

const options = JSON.parse(process.argv.pop());
enableCompileCache(options.compileCache);
blame.watch(options.marker, wires.report);

const fromRuntime = createRequire(path.join(options.runtime, 'package.json'));
const RED = fromRuntime('@node-red/runtime');
const registry = fromRuntime('@node-red/registry');
const { events, i18n, log } = fromRuntime('@node-red/util');
const packages = require('./packages')(fromRuntime, options.loadS);
const prepareCore = core.loader(fromRuntime, options);

const STAND_IN = 'vgd-stand-in';
const LEVELS = { 10: 'error', 20: 'error', 30: 'warn', 40: 'info' };
const startErrors = new Map();
const failedStandIns = new Map();
const compiling = new Set();
let startOrder = [];
let isUp = false;

/** Return an object that a function has logged, for the panels that can inspect it. */
const inspectable = (type, value) =>
  type === 'function' && typeof value === 'object' && value && !isNativeError(value)
    ? wires.outgoing(value)
    : null;

function onLog({ id, type, level, msg }) {
  if (!isUp || !LEVELS[level] || (!id && level > 30)) return;
  // a user directory need not have one
  if (msg?.code === 'ENOENT' && msg.path === path.join(options.userDir, 'package.json')) return;
  if (id && level <= 20 && (id === blame.starting() || compiling.delete(id)))
    return void startErrors.set(id, msg);
  const call = ['log', id ?? blame.owner().node ?? '', LEVELS[level], blame.textOf(msg)];
  try {
    border.notify(...call, level <= 30 ? inspectable(type, msg) : null);
  } catch {
    border.notify(...call);
  }
}

const nothing = async () => ({});
const none = async () => [];
const settings = {
  ...require('./settings').load(options),
  userDir: undefined, // until the runtime is up: it would load every package that lies there
  nodesDir: [],
  credentialSecret: false,
  disableEditor: true,
  // Python stores the flows and secrets, so this storage is empty.
  storageModule: {
    init: nothing,
    getFlows: none,
    saveFlows: nothing,
    getCredentials: nothing,
    saveCredentials: nothing,
    getSettings: async () => ({ instanceId: options.instanceId }),
    saveSettings: nothing,
    getSessions: nothing,
    saveSessions: nothing,
    getLibraryEntry: none
  },
  // Otherwise a deployment would run npm, and the runtime would contact nodered.org.
  externalModules: {
    autoInstall: false,
    modules: { allowInstall: false },
    palette: { allowInstall: false }
  },
  telemetry: { enabled: false, updateNotification: false },
  logging: { python: { level: 'info', handler: () => onLog } }
};

const flowsStarted = () => new Promise(resolve => events.once('flows:started', resolve));

function listenToNodes() {
  events.on('node-status', ({ id, status }) => {
    if (!status) return; // a removed node; Python clears its own statuses
    const copy = { ...status };
    wires.status(id, () => [copy, packages.wordsFor(id, copy)]);
  });
  const { prototype } = fromRuntime('@node-red/runtime/lib/flows/Flow').Flow;
  const { handleComplete, handleError, handleStatus } = prototype;
  prototype.handleComplete = function (node, msg) {
    if (!node.type.startsWith('subflow:')) handleComplete.call(this, node, msg);
  };
  prototype.handleStatus = function (node, status, reporter = node, isMuted = false) {
    if (this.TYPE !== 'flow') return handleStatus.call(this, node, status, reporter, isMuted);
    if (!isMuted) handleStatus.call({ statusNodes: [] }, node, status);
    const heard = flatFlow.listeners(reporter, 'statusNodes', (flow, each) =>
      handleStatus.call(flow, node, status, each, true)
    );
    wires.announce(heard, reporter);
    return heard.length > 0;
  };
  prototype.handleError = function (node, error, msg, reporter = node) {
    if (this.TYPE !== 'flow') return handleError.call(this, node, error, msg, reporter);
    const code = typeof error.code === 'object' ? '' : error.code;
    const source = Object.create(node, { warn: { value() {} } }); // Python warns of a loop
    const heard = flatFlow.listeners(reporter, 'catchNodes', (flow, each) =>
      handleError.call(flow, source, error, msg, each)
    );
    const call = [
      heard.length ? 'caught' : 'error',
      reporter.id,
      node.type === 'function' ? String(error) : blame.textOf(error),
      code
    ];
    const details = Object.hasOwn(error, 'cause') ? { cause: error.cause } : {};
    if (typeof error.stack === 'string') details.stack = error.stack;
    try {
      if (!heard.length) details.logged_value = inspectable(node.type, error);
      border.notify(...call, wires.outgoing(msg), details);
    } catch {
      border.notify(...call, { _msgid: msg._msgid }, {});
    }
    wires.announce(heard, reporter, msg);
    wires.release(reporter, msg);
    return true;
  };
}

const standInFor = ({ id, type, name, z, x, y, wires }) => ({
  ...{ id, type: STAND_IN, name, z, x, y, wires },
  _vgd: { type, isRemote: true }
});

/** A node that fails gets a stand-in too, so that Python makes an error of each message for it. */
function createNodes() {
  const flowUtil = fromRuntime('@node-red/runtime/lib/flows/util');
  const credentials = fromRuntime('@node-red/runtime/lib/nodes/credentials');
  const { createNode } = flowUtil;
  RED._.nodes.registerType(`${core.PACKAGE}/${STAND_IN}`, STAND_IN, function (entry) {
    RED._.nodes.createNode(this, entry);
    this.scope = []; // as a status node, it receives nothing here
    if (entry._vgd.type === 'subflow-status') this.on('input', flatFlow.setInstanceStatus);
  });
  flowUtil.createNode = async (flow, entry) => {
    const { id, type, _alias, _vgd: mark } = entry;
    if (!mark) return createNode(flow, entry);
    flow.path = flow.flow.path ?? flow.path;
    if (_alias) credentials.add(_alias, credentials.get(id) ?? {}); // where Node-RED looks for them
    if (type === 'function') compiling.add(id);
    let node = await blame.start(id, mark.package, () => createNode(flow, entry));
    if (node && type === 'mqtt-broker') core.queueWhileOffline(node);
    if (!entry.wires) return node;
    if (!node) failedStandIns.set(id, (node = await createNode(flow, standInFor(entry))));
    node.type = mark.type ?? type;
    wires.register(node, mark).isRemote ||= failedStandIns.has(id);
    return node;
  };
}

/**
 * Start config nodes in Python's order. Node-RED takes every field that equals an id for a
 * dependency, and gives all of them up as circular when a node is named like its id, or one fails.
 */
function startConfigsInOrder() {
  const { prototype } = fromRuntime('@node-red/runtime/lib/flows/Flow').Flow;
  const flowUtil = fromRuntime('@node-red/runtime/lib/flows/util');
  const ownStart = prototype.start;
  prototype.start = async function (diff) {
    const { configs } = this.flow;
    const failed = [];
    for (const id of startOrder) {
      if (!Object.hasOwn(configs, id) || this.activeNodes[id]) continue;
      const node = await flowUtil.createNode(this, configs[id]);
      if (node) this.activeNodes[id] = node;
      else failed.push(Object.assign(configs[id], { d: true }));
    }
    await ownStart.call(this, diff);
    for (const entry of failed) delete entry.d;
  };
}

async function start() {
  log.init(settings);
  await i18n.init(settings);
  const server = web.createServer();
  contexts.configure(settings, fromRuntime, options.journal);
  RED.init(settings, server, { auth: web.auth, adminApp: RED.httpAdmin, server });
  flatFlow.install(fromRuntime);
  wires.install(fromRuntime);
  renewals.report(fromRuntime);
  listenToNodes();
  startConfigsInOrder();
  const started = flowsStarted();
  await RED.start();
  await started;
  createNodes();
  contexts.restoreSharing();
  settings.userDir = options.userDir;
  await web.serve(server, RED, fromRuntime, options);
  isUp = true;
}

/** Return the entries that can start; one unknown type would keep all nodes from starting. */
async function loadTypes(entries, moduleFolder, isRedeployed, failures) {
  const known = [];
  for (const entry of entries) {
    const { id, type, _vgd } = entry;
    await prepareCore(entry, moduleFolder, isRedeployed).catch(
      error => (failures[id] = error.message)
    );
    if (type !== 'tab' && !registry.get(type))
      failures[id] ??= packages.whyNot(_vgd.package, _vgd.set, type);
    if (!Object.hasOwn(failures, id)) known.push(entry);
    else if (entry.wires) known.push(standInFor(entry));
  }
  return known;
}

/** Run these entries from now on; Node-RED restarts those that differ, and no others. */
async function deploy(number, entries, credentials, sources, surroundings) {
  const { document, moduleFolder, isRedeployed } = surroundings;
  const failures = {};
  flatFlow.update(entries, document);
  await packages.load(sources, entries, settings);
  const known = await loadTypes(entries, moduleFolder, isRedeployed, failures);
  flushCompileCache();
  startErrors.clear();
  startOrder = known.map(entry => entry.id);
  await wires.whileDeploying(async () => {
    for (const [id, { _flow }] of failedStandIns) delete _flow.activeNodes[id]; // try them again
    failedStandIns.clear();
    const started = flowsStarted(); // `setFlows` resolves before the nodes run
    await RED._.flows.setFlows(known, renewals.current(credentials), 'nodes', true);
    await started;
    await new Promise(setImmediate); // functions compile their code after they have started
  });
  for (const { id, type, _vgd } of known.filter(entry => entry._vgd)) {
    const error = startErrors.has(id) ? blame.textOf(startErrors.get(id)) : '';
    const node = RED._.flows.get(id);
    if (node && type === 'function' && !node.script) {
      failedStandIns.set(id, node);
      wires.register(node, _vgd).isRemote = true;
    }
    if (!node || failedStandIns.has(id))
      failures[id] =
        `it did not start: ${packages.explain(_vgd.package, error || 'no reason given')}`;
    else if (error) border.notify('log', id, 'error', error);
  }
  compiling.clear();
  wires.report();
  border.notify('deployed', number, failures, packages.warnings());
}

async function stop() {
  contexts.saveChanged(); // in case a node never lets the process end
  await RED.stop();
  await new Promise(setImmediate); // for what nodes sent while they closed
  contexts.saveAll();
  wires.report();
  border.exitAfterTurn();
}

let queue = Promise.resolve();
function inTurn(step) {
  return (...parameters) => {
    queue = queue.then(() => step(...parameters)).catch(blame.giveUp);
  };
}

/** How many messages wait for each node that Node-RED is restarting. */
const waiting = new Map();

const deliverLater = inTurn((number, id, msg) => {
  if (waiting.get(id) > 1) waiting.set(id, waiting.get(id) - 1);
  else waiting.delete(id);
  const node = RED._.flows.get(id);
  if (node) return wires.deliver(number, node, msg);
  border.notify('error', id, 'the node does not run in Node.js', '', msg, {});
  border.notify('ack', [number]);
});

function input(number, id, msg) {
  const node = !waiting.has(id) && RED._.flows.get(id);
  if (node) return wires.deliver(number, node, msg);
  waiting.set(id, (waiting.get(id) ?? 0) + 1);
  deliverLater(number, id, msg);
}

/** Python blocks until it has the result; see ../context_bridge.py. */
function answering(call) {
  return (number, ...parameters) => border.notifyNow('answer', number, call(...parameters));
}

inTurn(start)();
border.listen({
  deploy: inTurn(deploy),
  stop: inTurn(stop),
  input,
  idle: wires.reportIdle,
  awaitLateWork: require('./late-work').watch,
  markAll: blame.markAll,
  recall: answering(contexts.recall),
  refresh: answering((id, msgs) =>
    msgs.map(msg => originals.changes(msg, id, wires.nodeOf(id)?.type))
  ),
  remove: contexts.remove,
  watch: wires.watch,
  respond: web.respond
});
