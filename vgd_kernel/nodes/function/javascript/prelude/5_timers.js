// Timers for function nodes. The host schedules them on the run's clock.

// As in Node.js, fractions are dropped, and a delay that is too short or not finite is 1 ms.
function delayOf(value) {
  const delay = Number(value);
  return delay >= 1 && delay < Infinity ? Math.trunc(delay) : 1;
}
// A callback that only sets a status, logs or uses a context is no part of a message's result.
const QUIET_CALL =
  /\b(?:node\.(?:status|log|warn)|(?:context|flow|global)\.[gs]et|Date\.now|if|function[\s\w]*)\s*\(/g;
const maySend = call =>
  /[\w$)\].]\s*\(|\bnode\b|\[native code\]/.test(String(call).replace(QUIET_CALL, ';'));
const ENDS_ITSELF = /\b(?:clearInterval|node\.done)\b/;
function timer(self, call, delay, args, repeat) {
  const id = ++timers,
    func = call,
    entry = {
      self,
      repeat,
      run: () => {
        try {
          sidecar?.runAs(self.key);
          func.apply(self.node, args);
        } catch (error) {
          report(self, 'e', null, failure(self, error), {});
        }
      }
    };
  const begin = () => {
    calls.set(id, entry);
    self.op('t', id, delay, repeat, maySend(call), repeat && ENDS_ITSELF.test(call));
  };
  begin();
  return new Timeout(id, begin);
}
class Timeout {
  #id;
  #begin;
  #holds = true;
  [Symbol('timer')] = true; // as in Node.js; this makes it cross as a handle, not as a copy
  constructor(id, begin) {
    this.#id = id;
    this.#begin = begin;
  }
  ref() {
    this.#holds = true;
    return this;
  }
  unref() {
    this.#holds = false;
    return this;
  }
  hasRef() {
    return this.#holds;
  }
  refresh() {
    if (calls.has(this.#id)) {
      cancel(this);
      this.#begin();
    }
    return this;
  }
  close() {
    cancel(this);
    return this;
  }
  [Symbol.toPrimitive]() {
    const call = calls.get(this.#id);
    if (call) call.named = true;
    return this.#id;
  }
}
// A numeric ID cancels a timer only if that timer was converted to a number before.
const cancel = timer => {
  const own = timer instanceof Timeout,
    id = Number(timer),
    call = calls.get(id);
  if (call && (own || call.named)) {
    calls.delete(id);
    call.self.op('x', id);
  }
};
// The Node.js timer functions.
const promised_ = util.promisify.custom;
function timersOf(self) {
  const later = (call, delay, ...args) => timer(self, call, delayOf(delay), args, false);
  later[promised_] = (delay, value) =>
    new Promise(resolve => {
      later(resolve, delay, value);
    });
  return {
    setTimeout: later,
    setInterval: (call, delay, ...args) => timer(self, call, delayOf(delay), args, true),
    setImmediate: (call, ...args) => timer(self, call, 0, args, false),
    clearTimeout: cancel,
    clearInterval: cancel,
    clearImmediate: cancel
  };
}
