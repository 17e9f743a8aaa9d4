// Loads Node-RED's core nodes on demand, and detects whether they are still busy.
'use strict';
const path = require('node:path');
const vm = require('node:vm');
const modules = require('../../../services/nodejs/functions/modules');
const border = require('../../../services/nodejs/scripts/border');
const realms = require('./realms');

const PACKAGE = 'node-red';
const MAX_QUEUED = 1000;
const FINITE_INTERVAL_MS = 30000;
const ENDS_ITSELF = /\b(?:clearInterval|node\.done)\b/;
const deadlines = new WeakMap();
const FILES = {
  'common/05-junction': ['junction'],
  'common/20-inject': ['inject'],
  'common/21-debug': ['debug'],
  'common/24-complete': ['complete'],
  'common/25-catch': ['catch'],
  'common/25-status': ['status'],
  'common/60-link': ['link in', 'link out', 'link call'],
  'common/90-comment': ['comment'],
  'function/10-function': ['function'],
  'function/10-switch': ['switch'],
  'function/15-change': ['change'],
  'function/16-range': ['range'],
  'function/80-template': ['template'],
  'function/89-delay': ['delay'],
  'function/89-trigger': ['trigger'],
  'function/90-exec': ['exec'],
  'function/rbe': ['rbe'],
  'network/05-tls': ['tls-config'],
  'network/06-httpproxy': ['http proxy'],
  'network/10-mqtt': ['mqtt-broker', 'mqtt in', 'mqtt out'],
  'network/21-httpin': ['http in', 'http response'],
  'network/21-httprequest': ['http request'],
  'network/22-websocket': [
    'websocket-listener',
    'websocket-client',
    'websocket in',
    'websocket out'
  ],
  'network/31-tcpin': ['tcp in', 'tcp out', 'tcp request'],
  'network/32-udp': ['udp in', 'udp out'],
  'parsers/70-CSV': ['csv'],
  'parsers/70-HTML': ['html'],
  'parsers/70-JSON': ['json'],
  'parsers/70-XML': ['xml'],
  'parsers/70-YAML': ['yaml'],
  'sequence/17-split': ['split', 'join'],
  'sequence/18-sort': ['sort'],
  'sequence/19-batch': ['batch'],
  'storage/10-file': ['file', 'file in'],
  'storage/23-watch': ['watch']
};

/** Types that leave no callback behind that could throw. */
const TRANSFORMS = new Set([
  'change',
  'json',
  'junction',
  'link in',
  'link out',
  'range',
  'rbe',
  'switch'
]);

/** Only a run's first functions adopt values. In Node-RED, a redeployed one has new classes. */
let adoptsRestored = true;

/** Node-RED runs a script for each message, which V8 cannot optimize. A function it can. */
class Script extends vm.Script {
  #compile;
  #run;

  constructor(code, options) {
    super(code, options);
    if (!options?.filename?.startsWith('Function node:')) return;
    const body = code.replace(/^var (?=results)/, '    '); // it has to be a global
    this.#compile = parsingContext => vm.compileFunction(body, [], { ...options, parsingContext });
  }

  runInContext(realm, options) {
    const outer = realms.enter(realm);
    try {
      if (!this.#compile || options?.timeout) return super.runInContext(realm, options);
      return (this.#run ??= this.#compile(realm)).call();
    } finally {
      realms.enter(outer);
    }
  }
}

/** An interval that ends itself is work, like a timeout, for as long as in Python. */
function noteFiniteIntervals(sandbox) {
  const { setInterval } = sandbox;
  sandbox.setInterval = (call, ...rest) => {
    const timer = setInterval(call, ...rest);
    if (ENDS_ITSELF.test(call)) deadlines.set(timer, performance.now() + FINITE_INTERVAL_MS);
    return timer;
  };
}

/** Give functions an ordinary global object: `vm` intercepts every access to any other. */
function speedUpFunctions() {
  const { createContext } = vm;
  vm.createContext = (sandbox, options) => {
    if (!sandbox?.__node__?.linkcall) return createContext(sandbox, options);
    const realm = createContext(vm.constants.DONT_CONTEXTIFY, options);
    if (adoptsRestored) realms.letAdopt(realm);
    noteFiniteIntervals(sandbox);
    return Object.defineProperties(realm, Object.getOwnPropertyDescriptors(sandbox));
  };
  vm.Script = Script;
}

let util;
const clone = msg => util.cloneMessage(msg);

/** Return a function that registers an entry's core type and loads a function node's modules. */
function loader(fromRuntime, { palette }) {
  const registry = fromRuntime('@node-red/registry');
  const { createNodeApi } = fromRuntime('@node-red/registry/lib/util');
  const folder = path.dirname(fromRuntime.resolve('@node-red/nodes/package.json'));
  const libraries = new Map();
  const loaded = new Set();
  ({ util } = fromRuntime('@node-red/util'));
  speedUpFunctions();
  registry.checkFlowDependencies = async () => {}; // one missing module would stop all flows

  async function register(type) {
    const file = Object.keys(FILES).find(each => FILES[each].includes(type));
    if (!file || loaded.has(file) || registry.get(type)) return;
    loaded.add(file);
    const api = createNodeApi({ id: `${PACKAGE}/${type}`, namespace: PACKAGE });
    const { registerType } = api.nodes;
    api.nodes.registerType = (name, ...rest) => registry.get(name) || registerType(name, ...rest);
    api.import = async name => ({ default: libraries.get(name) });
    await require(path.join(folder, 'core', file))(api);
  }

  async function prepare(entry, moduleFolder, isRedeployed) {
    adoptsRestored &&= !isRedeployed;
    await register(entry.type);
    for (const { module: name } of (entry.type === 'function' && entry.libs) || [])
      if (name && !libraries.has(name)) {
        const refusal = border.ask('module.refusal', name);
        if (refusal) throw new Error(refusal);
        const plain = name.replace(/(?<=.)@.*/, '');
        libraries.set(name, await modules.load(plain, path.resolve(moduleFolder), palette));
      }
    for (const inner of registry.get(entry.type)?.subflow?.flow ?? [])
      await prepare(inner, moduleFolder);
  }
  return prepare;
}

/** How long to wait for `done`. A message that is held until others come is not work. */
function doneTimeoutMs(node, callsDone, usualMs) {
  if (!node._inputCallback) return 0;
  switch (node.type) {
    case 'function':
      return (node.namesDone ??= node.func.includes('node.done')) || (node.ini && !callsDone)
        ? usualMs
        : Infinity;
    case 'delay':
      return 1; // after it has ceased to hold any
    case 'exec':
    case 'http request':
    case 'link call':
      return Infinity;
    case 'file':
    case 'file in':
    case 'mqtt out':
    case 'tcp request':
    case 'udp out':
      return usualMs;
    case 'join':
      return node.timer > 0 ? node.timer : 0;
    default:
      return 0;
  }
}

/** Whether a node may still work on a message after its handler has returned. */
const mayWait = node =>
  (node.mayWait ??=
    node.type === 'function'
      ? Boolean(node.ini) || /\b(?:await|done|then|Promise|async)\b/.test(node.func)
      : doneTimeoutMs(node, true, 1) > 0);

/** Whether a delay node holds messages; on a reset it drops them without `done`. */
const isDelaying = node => node.type === 'delay' && node.buffer?.length + node.idList?.length > 0;

const willFire = timer =>
  timer?._destroyed === false && (!timer._repeat || deadlines.get(timer) > performance.now());

const hasInterval = node => node.outstandingIntervals?.some(timer => !timer._destroyed);

/** Whether a node has a timer that will fire, and then end. */
const isDue = node =>
  node.outstandingTimers?.some(willFire) || // another node may have cleared one
  node.outstandingIntervals?.some(willFire) ||
  willFire(node.onceTimeout) ||
  (node.type === 'trigger' && Object.values(node.topics).some(each => willFire(each.tout)));

/**
 * Node-RED drops messages while a broker is not connected. As in Python's client, all of them wait
 * for the first attempt to connect, and those with QoS 1 or 2 also for later ones.
 */
function queueWhileOffline(broker) {
  const { connect, publish } = broker;
  const waiting = [];
  let isFirstAttempt = false;

  function retry() {
    isFirstAttempt = false;
    const messages = waiting.splice(0);
    for (const [msg, done] of messages) broker.publish(msg, done);
    const lost = broker.connected ? 0 : messages.length - waiting.length;
    if (lost) broker.warn(`The broker is not connected. Dropped messages: ${lost}`);
  }

  broker.connect = callback => {
    const before = broker.client;
    connect(callback);
    if (broker.client === before) return;
    isFirstAttempt = true;
    broker.client.on('connect', retry).on('close', retry);
  };
  broker.publish = (msg, done) => {
    const mayWait = broker.client && !broker.closing && (isFirstAttempt || msg.qos > 0);
    if (broker.connected || !mayWait) return publish(msg, done);
    if (waiting.length < MAX_QUEUED) return void waiting.push([clone(msg), done]);
    const error = new Error(`${MAX_QUEUED} messages are already queued for the offline broker.`);
    if (done) done(error);
    else broker.error(error, msg);
  };
  broker.on('close', retry);
}

module.exports = {
  PACKAGE,
  TRANSFORMS,
  clone,
  hasInterval,
  isDelaying,
  isDue,
  loader,
  mayWait,
  doneTimeoutMs,
  queueWhileOffline
};
