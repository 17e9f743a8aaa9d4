// The Node.js side of the connection to Python (../process.py). Calls from Python arrive on one
// channel and are handled by the event loop. Calls to Python are written to a second one, in order
// and blocking, so a request can wait for its reply mid-call and a slow Python applies
// back-pressure.
'use strict';
const fs = require('node:fs');
const net = require('node:net');
const codec = require('./codec');

/** Larger batches are flushed immediately, so that a sending loop meets back-pressure. */
const BATCH_BYTES = 32768;
/** Heartbeats between collections, while Python holds objects that may be large. */
const COLLECT_EVERY = 5;
/** The delay of low-priority calls: normally, and under steady traffic without viewers. */
const [LATE_MS, STEADY_LATE_MS] = [100, 1000];
const STEADY_WAITS = 10;

const [callsAt, answersAt] = process.argv.splice(2, 2);
const isPipe = Number.isNaN(Number(callsAt));
const out = isPipe ? fs.openSync(answersAt, 'r+') : Number(answersAt);
const exit = process.reallyExit.bind(process);
const { gc, setImmediate } = globalThis;
require('node:v8').setFlagsFromString('--no-expose-gc'); // functions get no `gc`
const { readSync, writeSync } = fs;

const turnEnds = [];
const waitEnds = [];
let isWaiting = false;
let isHurried = false;
let waitsInARow = 0;
let waitedAt = -Infinity;
let packer = new codec.Packer();
let isPacking = false;
let isDue = false;
let beats = 0;

function write(bytes, size) {
  try {
    for (let at = 0; at < size;) at += writeSync(out, bytes, at, size - at);
  } catch {
    exit(0); // Python is gone
  }
}

/** A getter or `toJSON` may call Python while its object is encoded. That call goes ahead. */
function queue(call) {
  if (isPacking) {
    const bytes = codec.pack(call);
    return write(bytes, bytes.length);
  }
  isPacking = true;
  try {
    packer.frame(call);
  } finally {
    isPacking = false;
  }
}

/** Write the queued calls. */
function flush() {
  if (isPacking) return;
  write(packer.bytes, packer.at);
  if (packer.bytes.length > 2 ** 22) packer = new codec.Packer();
  packer.at = 0;
}

function endTurn() {
  for (const call of turnEnds.splice(0)) call();
  isDue = false;
  flush();
}

function schedule() {
  if (!isDue) setImmediate(endTurn);
  isDue = true;
}

/** Call a Python handler. The call is encoded now, so an invalid value throws only here. */
function notify(...call) {
  queue(call);
  if (packer.at > BATCH_BYTES) flush();
  schedule();
}

function endWait() {
  for (const call of waitEnds.splice(0)) call();
  isWaiting = false;
  waitedAt = performance.now();
  flush();
}

function wait() {
  if (isWaiting) return;
  waitsInARow = performance.now() - waitedAt < STEADY_LATE_MS ? waitsInARow + 1 : 0;
  const isSteady = !isHurried && waitsInARow > STEADY_WAITS;
  setTimeout(endWait, isSteady ? STEADY_LATE_MS : LATE_MS);
  isWaiting = true;
}

/** Like `notify`, for low-priority calls: written with the next call, or after a delay. */
function notifyLater(...call) {
  queue(call);
  if (packer.at > BATCH_BYTES) flush();
  wait();
}

/** Call once, when that delay ends. */
function beforeLateFlush(call) {
  if (!waitEnds.includes(call)) waitEnds.push(call);
  wait();
}

/** Like `notify`, but flushes immediately. */
function notifyNow(...call) {
  queue(call);
  flush();
}

function read(size) {
  const bytes = Buffer.allocUnsafe(size);
  for (let at = 0, count; at < size; at += count)
    if (!(count = readSync(out, bytes, at, size - at, null))) exit(0);
  return bytes;
}

/** Call a handler of Python and wait for what it returns; throws what it raises. */
function ask(...call) {
  queue(['?', ...call]);
  flush();
  const [error, value] = codec.unpack(read(read(4).readUInt32LE()));
  if (error !== null) throw new Error(error);
  return value;
}

/** Call once, before this event loop iteration's calls are flushed. */
function atTurnEnd(call) {
  turnEnds.push(call);
  schedule();
}

/** End the process once all that is due has been written. */
function exitAfterTurn() {
  endTurn();
  exit(0);
}

function heartbeat(numbers) {
  if (codec.heldCount && ++beats % COLLECT_EVERY === 0) gc();
  notify('heartbeat', codec.exchange(numbers));
}

/** Take the calls of Python: `handlers[name](...arguments)`. */
function listen(handlers) {
  const all = { ...handlers, heartbeat };
  let chunks = [];
  let size = 0;
  let needed = 4;
  // Reading into one buffer avoids the cost of a stream; what is kept of it must be copied.
  const buffer = Buffer.allocUnsafe(2 ** 16);
  const firstFrame = buffer.subarray(4);
  function handle(frame) {
    try {
      const [name, ...rest] = codec.unpack(frame);
      all[name](...rest);
    } catch (error) {
      setImmediate(() => {
        throw error; // after the other calls of this chunk
      });
    }
  }
  function callback(count) {
    if (!size && count > 4 && buffer.readUInt32LE() === count - 4) return handle(firstFrame);
    const chunk = buffer.subarray(0, count);
    if ((size += count) < needed) return void chunks.push(Buffer.from(chunk));
    let bytes = chunks.length ? Buffer.concat([...chunks, chunk]) : chunk;
    while (bytes.length >= (needed = bytes.length < 4 ? 4 : bytes.readUInt32LE() + 4)) {
      const frame = bytes.subarray(4, needed);
      bytes = bytes.subarray(needed);
      handle(frame);
    }
    chunks = bytes.length ? [Buffer.from(bytes)] : [];
    size = bytes.length;
  }
  const onread = { buffer, callback };
  const socket = isPipe
    ? net.connect({ path: callsAt, onread })
    : new net.Socket({ fd: Number(callsAt), onread });
  socket.on('error', () => exit(0)).on('close', () => exit(0));
  return socket;
}

module.exports = {
  ask,
  atTurnEnd,
  beforeLateFlush,
  exit,
  exitAfterTurn,
  flush,
  listen,
  setHurry: isOn => (isHurried = isOn),
  notify,
  notifyNow,
  /** As `notify`, for a caller that is about to use `notifyNow` or `ask`. */
  notifyWithNext: (...call) => queue(call),
  notifyLater
};
