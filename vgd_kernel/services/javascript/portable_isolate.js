// The JavaScript side of portable_isolate.py. `signal` calls Python, but passes nothing
// in either direction, so requests and their texts go through shared memory, in chunks.
function connect(port, signal, chunkUnits) {
  'use strict';
  const { host, evaluate } = port;
  const [REQUEST, START, LENGTH, TIME, IS_CANCELLED] = [0, 1, 2, 3, 4];
  const [QUESTION, ANSWER, CLOCK] = [0, 1, 2];
  const memory = new SharedArrayBuffer(64 + 2 * chunkUnits);
  const header = new Float64Array(memory, 0, 8);
  const chunk = new Uint16Array(memory, 64);
  // Scripts share the built-ins with this code, and may replace them.
  const { apply } = Reflect;
  const { min } = Math;
  const { fromCharCode } = String;
  const unitAt = Function.prototype.call.bind(String.prototype.charCodeAt);
  const Units = Uint16Array;

  function request(kind, start) {
    header[REQUEST] = kind;
    header[START] = start;
    signal();
  }
  host.mayBeLost = true;
  host.realms = emulateRealms();
  host.clock = () => {
    request(CLOCK, 0);
    return header[TIME];
  };
  host.ask = question => {
    if (typeof question !== 'string') throw new TypeError('The question must be a string');
    header[LENGTH] = question.length;
    for (let start = 0; start === 0 || start < question.length; start += chunkUnits) {
      const count = min(chunkUnits, question.length - start);
      for (let i = 0; i < count; i++) chunk[i] = unitAt(question, start + i);
      request(QUESTION, start);
    }
    let answer = '';
    while (answer.length < header[LENGTH]) {
      if (answer) request(ANSWER, answer.length);
      const count = min(chunkUnits, header[LENGTH] - answer.length);
      answer += apply(fromCharCode, null, new Units(memory, 64, count));
    }
    return answer;
  };

  let result = null;
  function take() {
    const text = result;
    result = null;
    return typeof text === 'string' ? text : null;
  }
  const task = work =>
    function () {
      result = null;
      result = work(this);
    };
  return {
    run: task(text => host.enter(text)),
    evaluate: task(evaluate),
    settle: () => (take() === null || header[IS_CANCELLED] ? null : host.settle()),
    take,
    memory
  };
}
