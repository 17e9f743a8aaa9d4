// Blocks what Node.js's permission model does not cover. That model refuses the network too, but
// its errors would not name the setting that allows it.
'use strict';
const net = require('node:net');

function denied(what, setting) {
  const text = `${what} is forbidden here by the setting ${setting}`;
  return Object.assign(new Error(text), { code: 'ERR_ACCESS_DENIED' });
}

/** Wrap methods so that they throw the error that `check` returns for their arguments, if any. */
function guard(object, names, check) {
  for (const name of names) {
    const original = object[name];
    object[name] = function (...args) {
      const error = check(args.flat());
      if (error) throw error;
      return original.apply(this, args);
    };
  }
}

/** The objects of the module `dns`, each with those of its methods that ask a name server. */
const lookupsOf = dns =>
  [dns, dns.promises]
    .flatMap(each => [each, each.Resolver.prototype])
    .map(object => [
      object,
      Object.getOwnPropertyNames(object).filter(name => /^(lookup|resolve|reverse)/.test(name))
    ]);

function forbidNetwork() {
  const dgram = require('node:dgram');
  const dns = require('node:dns');
  const refuse = () => denied('the network', 'code_network');
  guard(net.Socket.prototype, ['connect'], refuse);
  guard(net.Server.prototype, ['listen'], refuse);
  guard(dgram.Socket.prototype, ['bind', 'connect', 'send'], refuse);
  for (const [object, names] of lookupsOf(dns)) guard(object, names, refuse);
  require('node:module').syncBuiltinESMExports();
}

function forbidSocketFiles() {
  const refuse = ([place]) => {
    const file = typeof place === 'string' && Number.isNaN(Number(place)) ? place : place?.path;
    return file && denied(`the socket file ${file}`, 'code_files');
  };
  guard(net.Socket.prototype, ['connect'], refuse);
  guard(net.Server.prototype, ['listen'], refuse);
}

function confine({ files, network }) {
  process.exit = process.abort = () => {
    throw new Error('a function cannot end the process');
  };
  if (!network) forbidNetwork();
  if (files) return;
  forbidSocketFiles();
  guard(process, ['kill'], () => denied('signalling a process', 'code_files'));
}

module.exports = { confine, guard, lookupsOf };
