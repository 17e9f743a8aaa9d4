// Tracks the messages that nodes are processing. Each visit to a node is a *hop*, and the flow is
// idle when no hop is open. A message from Python is acknowledged when all resulting hops have
// ended, so that it can be redelivered if this process dies.
//
// A node signals completion with `done`. Old nodes lack it, and some never call it. For those, a
// hop ends when the message is sent on or after a timeout.
'use strict';
const blame = require('./blame');
const core = require('./core');
const lateWork = require('./late-work');
const nextTurn = require('./turns');

/** How long a node that takes `done` may keep a message before it counts as stored there. */
const DONE_TIMEOUT_MS = 30000;
/** The same for one that is not known to call it. */
const GRACE_MS = 1000;
const SWEEP_MS = 250;
/** The most open hops that are searched for the ID of a cloned message. */
const MAX_SEARCHED = 200;

const waitedFor = new Set();
let sweeper;
let openCount = 0;

/** Whether a handler declares `done` but never uses it, as is common in copied templates. */
function ignoresDone(handler) {
  const source = String(handler);
  const name = /^[\w\s]*\(\s*\w+\s*,\s*\w+\s*,\s*(\w+)\s*\)/.exec(source)?.[1];
  if (!name || /\b(arguments|eval)\b|\[native code\]/.test(source)) return false;
  return source.match(new RegExp(`\\b${name}\\b`, 'g')).length === 1;
}

function sweep() {
  const now = performance.now();
  for (const tracker of waitedFor) {
    if (core.isDelaying(tracker.node)) continue;
    for (const hop of tracker.open.values()) {
      if ((hop.untilMs ||= now + hop.limitMs) > now || lateWork.isPending(hop)) continue;
      tracker.callsDone ??= false;
      hop.end();
    }
    if (!tracker.open.size) waitedFor.delete(tracker);
  }
  sweeper = waitedFor.size ? sweeper.refresh() : undefined;
}

const end = hop => hop.end();
const endAfterWork = hop => (hop.msg && lateWork.isPending(hop) ? hop.waitFor(1) : hop.end());

/** One message at one node. It also owns the async work that its handler starts (./blame.js). */
class Hop {
  counts = undefined;
  hasSent = false;
  input = undefined;
  isRepeated = false;
  key = undefined;
  limitMs = Infinity;
  untilMs = 0;

  /** `delivery`: `{number, open, acknowledge, entry}` of the message from Python that has led to it. */
  constructor(tracker, msg, delivery) {
    this.tracker = tracker;
    this.node = tracker.id;
    this.package = tracker.package;
    this.msg = msg;
    this.id = msg._msgid;
    this.copyId = msg._copyId;
    this.delivery = delivery;
    openCount++;
    if (delivery) delivery.open++;
  }

  /**
   * A timer refers to its hop, so cloning a message that holds one would copy the whole runtime.
   * Node-RED's `cloneMessage` does not enter objects of a type that it does not know.
   */
  get [Symbol.toStringTag]() {
    return 'Hop';
  }

  fail(error) {
    return this.msg !== undefined && (this.tracker.node.error(error, this.msg), true);
  }

  waitFor(ms) {
    const { open } = this.tracker;
    if (!this.key) open.set((this.key = open.has(this.msg) ? this : this.msg), this);
    this.limitMs = ms;
    this.untilMs = 0;
    if (ms === 0) nextTurn(endAfterWork, this);
    else if (ms !== Infinity) {
      waitedFor.add(this.tracker);
      sweeper ??= setTimeout(sweep, SWEEP_MS).unref();
    }
  }

  /** Another node gets the message. The hop stays open only so that late results are dropped. */
  supersede() {
    if (this.msg === undefined) return;
    this.isRepeated = true;
    this.#leaveDelivery();
    this.waitFor(this.input ? Math.min(this.limitMs, DONE_TIMEOUT_MS) : 0);
  }

  #leaveDelivery() {
    if (this.delivery && --this.delivery.open === 0) this.delivery.acknowledge();
    this.delivery = undefined;
  }

  end() {
    if (this.msg === undefined) return;
    if (this.key) this.tracker.open.delete(this.key);
    this.msg = this.key = this.input = undefined;
    openCount--;
    this.#leaveDelivery();
  }
}

/** The open hops of one node. */
class HopTracker {
  open = new Map();
  callsDone = undefined;
  #isExamined = false;
  #queued = [];

  constructor(node, name) {
    this.node = node;
    this.id = node.id;
    this.package = name;
    this.isCore = name === core.PACKAGE;
  }

  get expectsDone() {
    return this.node._expectedDoneCount > 0 && this.callsDone !== false;
  }

  /** Before a hop whose message must not be lost: keep what a successor or its source needs. */
  secure(hop) {
    if (!this.isCore || core.mayWait(this.node)) hop.input = core.clone(hop.msg);
    if (this.node.type !== 'switch') return;
    hop.waitFor(Infinity); // it takes one message in each turn, and never calls `done`
    if (this.#queued.push(hop) === 1) nextTurn(this.#dequeue);
  }

  #dequeue = () => {
    this.#queued.shift().end();
    if (this.#queued.length) nextTurn(this.#dequeue);
  };

  /** Decide how long to wait for a hop whose handler has returned. */
  returned(hop) {
    const { node } = this;
    if (hop.key) return; // it is done already, and waits only for late work
    if (this.isCore) return hop.waitFor(core.doneTimeoutMs(node, this.callsDone, DONE_TIMEOUT_MS));
    if (!this.#isExamined && ignoresDone(node._inputCallback)) this.callsDone = false;
    this.#isExamined = true;
    const { expectsDone } = this;
    if (expectsDone && (this.callsDone || !hop.hasSent)) hop.waitFor(DONE_TIMEOUT_MS);
    else if (expectsDone || (!hop.hasSent && node._wireCount)) hop.waitFor(GRACE_MS);
    else if (lateWork.isOn()) hop.waitFor(0);
    else hop.end();
  }

  /** The parts of a sequence may share an ID, so prefer the same object, then the oldest hop. */
  #find(msg, mayBeNew) {
    const owner = blame.owner();
    const own = owner.tracker === this && owner.msg !== undefined ? owner : undefined;
    if (own?.msg === msg) return own;
    const same = this.open.get(msg);
    if (same) return same;
    const id = msg?._msgid;
    if (own && own.msg._msgid === id) return own;
    let left = id ? MAX_SEARCHED : 0;
    for (const hop of this.open.values()) {
      if (!left--) break;
      if (hop.msg._msgid === id) return hop;
    }
    return mayBeNew ? (own ?? this.#queued[0]) : undefined;
  }

  /** Return the hop that caused an outgoing message. */
  causeOf(msg) {
    return this.#find(msg, true);
  }

  sent(hop) {
    hop.hasSent = true;
    if (!hop.key || this.callsDone || this.isCore) return;
    hop.waitFor(this.expectsDone ? GRACE_MS : 0);
  }

  release(msg) {
    const hop = this.#find(msg, false);
    if (hop) (this.isCore ? endAfterWork : end)(hop); // a function is done when it returns
  }
}

module.exports = { HopTracker, Hop, openCount: () => openCount };
