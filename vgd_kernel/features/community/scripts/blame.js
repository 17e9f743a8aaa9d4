// Attributes errors and crashes to a node or package, so that one failure does not stop the rest.
//
// Async context carries the owner through timers and callbacks, so an uncaught exception becomes
// that node's error and the process keeps running. For fatal failures, a small marker file names
// the code that was called last. Python reads it after the process has died.
'use strict';
const { AsyncLocalStorage } = require('node:async_hooks');
const fs = require('node:fs');
const { inspect } = require('node:util');
const border = require('../../../services/nodejs/scripts/border');

const SUSPICION_MS = 600000;

const owners = new AsyncLocalStorage();
const { writeSync } = fs;
let marker;
let startingId;
let current;
let isMarkingAll = false;

/** `{node, package}` of the code that runs; either may be absent. */
const owner = () => current ?? owners.getStore() ?? {};

/** Note what is about to be called: "input NUMBER ID", "node ID", "package NAME", or "" for nothing. */
const mark = what => writeSync(marker, `${what}\n`, 0);

/** Also mark the messages on local wires for a while, because the previous process failed. */
function markAll() {
  isMarkingAll = true;
  setTimeout(() => (isMarkingAll = false), SUSPICION_MS).unref();
}

function textOf(value) {
  try {
    const text = String(value);
    return /^\[object \w+\]$/.test(text) ? inspect(value, { breakLength: Infinity }) : text;
  } catch {
    return inspect(value);
  }
}

/** Let `who` own a call, but not the callbacks that it leaves behind; that is cheaper. */
function during(who, call) {
  const outer = current;
  current = who;
  try {
    return call(who);
  } finally {
    current = outer;
  }
}

const within = (who, call) => owners.run(who, during, who, call);

function as(who, what, call) {
  mark(what);
  try {
    return within(who, call);
  } finally {
    mark('');
  }
}

function start(id, name, call) {
  startingId = id;
  try {
    return as({ node: id, package: name }, `node ${id}`, call);
  } finally {
    startingId = undefined;
  }
}

async function load(name, call) {
  mark(`package ${name}`);
  try {
    return await owners.run({ package: name }, call);
  } finally {
    mark('');
  }
}

function uncaught(error) {
  const { node = '', package: name = '' } = owner();
  if (!owner().fail?.(error))
    border.notify('uncaught', node, name, textOf(error), String(error?.stack ?? ''));
}

/** `flush` sends pending reports first, so that they do not overwrite an exception's report. */
function watch(file, flush) {
  marker = fs.openSync(file, 'w');
  for (const event of ['uncaughtException', 'unhandledRejection'])
    process.on(event, error => (flush(), uncaught(error)));
  const refuse = call => {
    throw new Error(`it called process.${call}, which would end all community nodes`);
  };
  const kill = process.kill.bind(process);
  process.exit = code => refuse(`exit(${code ?? ''})`);
  process.abort = () => refuse('abort()');
  process.kill = (pid, signal) =>
    Number(pid) === process.pid && signal !== 0 ? refuse('kill() on itself') : kill(pid, signal);
}

/** The host itself has failed. */
function giveUp(error) {
  writeSync(2, `${error?.stack ?? error}\n`);
  border.exit(1);
}

module.exports = {
  as,
  during,
  giveUp,
  load,
  owner,
  start,
  starting: () => startingId,
  textOf,
  watch,
  within,
  isMarkingAll: () => isMarkingAll,
  markAll
};
