// Enforces the sandbox's host rules in Node.js, and explains denied operations. The kernel filters
// only ports, so each address is also checked here against the rules in confined.py.
'use strict';
const dgram = require('node:dgram');
const dns = require('node:dns');
const net = require('node:net');
const border = require('../scripts/border');
const { confine, guard, lookupsOf } = require('./confinement');

const lookups = new Map();
let count = 0;

function refusal(kind, what, advice) {
  const error = new Error(`the sandbox does not let code ${what}. ${advice}`);
  return Object.assign(error, { code: `sandbox-${kind}` });
}

const noNetwork = what =>
  refusal(
    'network',
    what,
    'Only TCP to hosts that its policy names is allowed. The owner grants one with `vgd sandbox grant NAME --host HOST`.'
  );

function unlessAllowed(host, port) {
  const isAllowed = typeof host === 'string' && border.ask('allows', host, Number(port) || 0);
  return isAllowed ? null : noNetwork(`connect to ${host}:${port}`);
}

function checkConnection([first, second]) {
  const isObject = typeof first === 'object' && first !== null;
  const file = isObject ? first.path : Number.isNaN(Number(first)) && first;
  if (file) return noNetwork(`connect to the socket file ${file}`);
  if (isObject) return unlessAllowed(first.host || 'localhost', first.port);
  return unlessAllowed(typeof second === 'string' ? second : 'localhost', first);
}

function lookup(name, options, callback = options) {
  const hold = setInterval(() => {}, 60_000); // else the process seems to rest meanwhile
  lookups.set(++count, addresses => {
    clearInterval(hold);
    const all = addresses
      .map(address => ({ address, family: net.isIP(address) }))
      .filter(({ family }) => !options.family || options.family === family);
    if (!all.length)
      callback(Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' }));
    else if (options.all) callback(null, all);
    else callback(null, all[0].address, all[0].family);
  });
  border.notify('resolve', count, String(name));
}

/** Take the answer to a lookup. */
function resolved(number, addresses) {
  const answer = lookups.get(number);
  lookups.delete(number);
  answer(addresses);
}

/** Check addresses where they reach the system, which a `lookup` of the code cannot get around. */
function guardHandles() {
  const probe = net.connect({ host: 'nowhere', port: 1, lookup() {} });
  const handles = Object.getPrototypeOf(probe['_handle']);
  probe.destroy();
  const { apply } = Reflect;
  for (const name of ['connect', 'connect6']) {
    const original = handles[name];
    handles[name] = function (request, address, port) {
      if (typeof port !== 'number' || unlessAllowed(address, port)) return -13; // EACCES
      return apply(original, this, [request, address, port]);
    };
  }
}

function enforce() {
  confine({ files: true, network: true }); // what follows takes the place of the settings
  guardHandles();
  guard(net.Socket.prototype, ['connect'], checkConnection);
  guard(net.Server.prototype, ['listen'], () => noNetwork('listen for connections'));
  guard(dgram.Socket.prototype, ['bind', 'connect', 'send'], () => noNetwork('use UDP'));
  for (const [object, names] of lookupsOf(dns))
    guard(object, names, () => noNetwork('ask a name server'));
  dns.lookup = lookup;
  guard(process, ['kill'], () => refusal('processes', 'signal a process', 'Remove that call.'));
  require('node:module').syncBuiltinESMExports();
}

function refusalBehind(error) {
  const { code, permission, resource, path, cause } = error;
  const scratch =
    'It may use os.tmpdir(). The sandbox grants other files only to nodes such as read file and write file.';
  if (String(cause?.code).startsWith('sandbox-')) return cause;
  if (code === 'EFBIG') return refusal('files', 'write a file of that size', 'Write less.');
  if (code === 'EACCES' && error.syscall === 'connect')
    return noNetwork(`connect to ${error.address}:${error.port}`);
  if (code === 'EACCES' || String(permission).startsWith('FileSystem'))
    return refusal('files', `use ${resource || path || 'that file'}`, scratch);
  if (code === 'ERR_ACCESS_DENIED' && error.message.startsWith('fs.'))
    return refusal('files', 'make links', scratch);
  if (permission === 'ChildProcess' || permission === 'WorkerThreads')
    return refusal('processes', 'start processes or threads', 'Do the work in the function.');
  if (code === 'ERR_ACCESS_DENIED' || code === 'ERR_DLOPEN_DISABLED')
    return refusal('system', 'use native code or the internals of Node.js', 'Remove that call.');
  if (error.message === 'Array buffer allocation failed')
    return refusal('memory', 'have that much memory', 'Use less data at a time.');
  return null;
}

/** Rewrite an error that the sandbox caused, since Node.js's message refers to its own options. */
function explain(error) {
  const reason = refusalBehind(error);
  if (reason) Object.assign(error, { code: reason.code, message: reason.message });
}

module.exports = { enforce, explain, resolved };
