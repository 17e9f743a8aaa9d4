// Tracks the async work that a handler leaves running: timers, file I/O, programs and requests.
// Many nodes never call `done`, so a run that stops when idle would cut their work off.
// Tracking slows down every promise, so other runs do not enable it.
'use strict';
const { createHook } = require('node:async_hooks');
const { subscribe } = require('node:diagnostics_channel');
const net = require('node:net');
const blame = require('./blame');

/** Longest wait for what may be housekeeping, if a result is expected and if none is. */
const [RESULT_MS, CLEANUP_MS] = [30000, 5000];
/** A reply is complete after so long without a byte. */
const QUIET_MS = 1000;
const REQUEST = /^(FSREQ|PROCESSWRAP|GETADDRINFO|QUERYWRAP|TCPCONNECT|sqlite3\.)/;

const requests = new Map();
let isOn = false;

const owesResult = hop => !hop.hasSent && hop.tracker.node._wireCount > 0;
const owesDone = ({ tracker }) => tracker.expectsDone && !tracker.isCore;
const limitMs = hop => (owesResult(hop) ? RESULT_MS : CLEANUP_MS);

/** Add an is-running check to the current hop, and return the hop's checks. */
function note(key, isRunning, mayRecur) {
  const hop = blame.owner();
  if (!hop.msg || (hop.tracker.isCore && hop.tracker.node.type !== 'function')) return undefined;
  hop.begunMs ??= performance.now();
  const isOverdue = performance.now() - hop.begunMs > limitMs(hop);
  if (mayRecur && isOverdue && !(owesDone(hop) && !hop.hasSent)) return undefined;
  return (hop.work ??= new Map()).set(key, isRunning);
}

function noteTimer(timer) {
  const isAwaited = hop => owesResult(hop) || timer._idleTimeout <= CLEANUP_MS;
  note(timer, hop => !timer._destroyed && !timer._repeat && timer.hasRef() && isAwaited(hop), true);
}

function noteWrite(socket) {
  const before = socket.bytesRead;
  let [bytes, sinceMs] = [before, performance.now()];
  const isRunning = hop => {
    if (socket.destroyed || hop.hasSent) return false;
    if (socket.bytesRead !== bytes) [bytes, sinceMs] = [socket.bytesRead, performance.now()];
    if (socket._httpMessage || (bytes === before && owesDone(hop))) return true;
    return performance.now() - sinceMs < (bytes === before ? limitMs(hop) : QUIET_MS);
  };
  note(socket, isRunning, true);
}

function watch() {
  if (isOn) return;
  isOn = true;
  const finish = id => (requests.get(id)?.delete(id), requests.delete(id));
  const init = (id, type, trigger, resource) => {
    if (type === 'Timeout') return noteTimer(resource);
    if (!REQUEST.test(type)) return;
    // a program that outlives the result is a helper for the next message
    const work = note(id, hop => type !== 'PROCESSWRAP' || !hop.hasSent, false);
    if (work) requests.set(id, work);
  };
  createHook({ init, after: finish, destroy: finish }).enable();
  subscribe('undici:request:create', ({ request }) => {
    note(request, hop => !hop.hasSent && !request.completed && !request.aborted, true); // `fetch`
  });
  const { write } = net.Socket.prototype;
  net.Socket.prototype.write = function (...parameters) {
    if (this.connecting || this.remotePort) noteWrite(this);
    return write.apply(this, parameters);
  };
}

/** True once more after the work has ended: a program's output may come after its exit. */
function isPending(hop) {
  if (!hop.work) return false;
  for (const [key, isRunning] of hop.work) {
    if (isRunning(hop)) return (hop.wasPending = true);
    hop.work.delete(key);
  }
  const { wasPending = false } = hop;
  hop.wasPending = false;
  return wasPending;
}

module.exports = { isOn: () => isOn, isPending, watch };
