// A queue of calls for the next turn of the event loop: `setImmediate` without an object for each.
'use strict';
const timers = require('node:timers');

const { setImmediate } = timers;
const settled = Promise.resolve();
/** The batch that takes further calls, if any. */
let next;
let due = [];
let at = 0;

const afterPromises = () => process.nextTick(drain);

function drain() {
  try {
    while (at < due.length) {
      const call = due[at++];
      const value = due[at];
      due[at++] = undefined;
      if (call(value)) break;
    }
  } finally {
    if (at < due.length) settled.then(afterPromises);
  }
}

function begin(batch) {
  due = batch;
  next = undefined;
  at = 0;
  drain();
}

// A node's own immediate, as in a switch node, ends the batch, so that all calls keep their order.
globalThis.setImmediate = timers.setImmediate = new Proxy(setImmediate, {
  apply(_, self, parameters) {
    next = undefined;
    return setImmediate(...parameters);
  }
});

/** If `call(value)` returns true, pending promises settle before the next call. */
module.exports = function nextTurn(call, value) {
  if (next) next.push(call, value);
  else setImmediate(begin, (next = [call, value]));
};
