// The entry point of the function sidecar. Like an isolate, it gives function nodes `__host` and
// `__parts`. The Python side is sidecar.py.
'use strict';
const vm = require('node:vm');
const border = require('../scripts/border');
const { confine } = require('./confinement');
const { load } = require('./modules');
const owners = require('./owners');
const parts = require('./parts');

const [folder, palette, ...rights] = process.argv.splice(2);
const policy = rights.includes('policy') ? require('./policy') : null;
const { nextTick } = process;
const refreshed = new Set(); // nodes that have their context values, for this call or callback
let calls = 0;
let isInCall = false;
let isEndDue = false;
let isStopping = false;

const resolved = Promise.resolve();
/** Call when promises and ticks have settled, before any timer or I/O. */
const whenSettled = call => resolved.then(() => nextTick(call));

function reply(outcome, text) {
  isInCall = false;
  if (refreshed.size) refreshed.clear();
  border.notifyNow('reply', outcome, text);
}

function endCallback() {
  let effects = '[]';
  try {
    effects = host.settle(owners.current());
  } finally {
    isEndDue = false;
    refreshed.clear();
    border.notifyNow('effects', effects);
  }
}

/** Record activity; outside of a call, Python is notified when the callback finishes. */
function stir() {
  if (isInCall || isEndDue) return;
  isEndDue = true;
  whenSettled(endCallback);
}

const limiter = vm.createContext({ work: null });
const limited = new vm.Script('work()');

const host = {
  ask(text) {
    stir();
    return String(border.ask('question', text, !isInCall));
  },
  clock: () => performance.now(),
  realm: () => vm.runInContext('eval', vm.createContext(vm.constants?.DONT_CONTEXTIFY)),
  sidecar: {
    stir,
    notify: text => (isInCall ? border.notifyWithNext : border.notify)('question', text, !isInCall),
    explain: policy?.explain,
    runAs: owners.runAs,
    closeAllOf: owners.closeAllOf,
    lacksContexts: node => !refreshed.has(node) && refreshed.add(node),
    /** Only for nodes that set a limit, as in Node-RED: it starts a thread each time. */
    within(timeout, work) {
      limiter.work = work;
      limited.runInContext(limiter, { timeout });
    }
  }
};
Object.defineProperties(globalThis, { __host: { value: host }, __parts: { value: parts } });

/** Run one step of a call; its promises settle before the next message runs. */
function step(work) {
  try {
    const text = work();
    if (text) reply('value', text);
    else whenSettled(() => step(host.step));
  } catch (error) {
    reply(error?.code === 'ERR_SCRIPT_EXECUTION_TIMEOUT' ? 'late' : 'error', String(error));
  }
}

const channel = border.listen({
  evaluate(source) {
    isInCall = true;
    step(() => JSON.stringify(vm.runInThisContext(String(source))) ?? 'null');
  },
  async load(names) {
    try {
      for (const name of names) parts.modules[name] ??= await load(name, folder, palette);
      reply('value', '');
    } catch (error) {
      reply('error', String(error?.message ?? error));
    }
  },
  enter(text) {
    calls++;
    isInCall = true;
    step(() => host.enter(text));
  },
  resolved: policy?.resolved,
  rest: () => channel.unref(),
  stop() {
    isStopping = true;
    channel.unref();
  }
});

process.on('beforeExit', () => {
  if (isStopping) border.exit(0);
  channel.ref();
  border.notifyNow('rested', calls);
});
for (const event of ['uncaughtException', 'unhandledRejection'])
  process.on(event, error => {
    if (host.unheard?.(error, owners.current())) return;
    console.error(error);
  });
if (policy) policy.enforce();
else confine({ files: rights.includes('files'), network: rights.includes('network') });
