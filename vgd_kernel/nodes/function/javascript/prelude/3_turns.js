// Messages that wait, what came of them, and what the host is told.

const nodes = new Map();
let ops = [],
  written = [];
// What one message caused is written down before the next one runs: both may share objects.
const write = () => {
  if (!ops.length) return;
  for (const op of ops)
    if (op[1] === 'M') {
      const triples = [];
      for (const msg of op[2]) {
        const out = changed(msg);
        triples.push(msg[TOKEN], flat(out) ? out : pack(out), gone(msg));
      }
      op[2] = triples;
    } else if (op[1] === 'm') {
      const msgs = op[2];
      for (let i = 0; i < msgs.length; i++) if (!flat(msgs[i])) msgs[i] = pack(msgs[i]);
    }
  // What is too long to be one text leaves in pieces, or not at all.
  const all = ops;
  ops = [];
  try {
    for (const text of texts(all)) written.push(text);
  } catch (error) {
    for (const op of all)
      try {
        written = written.concat(texts([op]));
      } catch {
        written.push(
          JSON.stringify([
            op[0],
            'e',
            null,
            { message: 'what the function sends cannot leave JavaScript: ' + error },
            {}
          ])
        );
      }
  }
};
function texts(all) {
  const out = [];
  let from = 0;
  const upTo = end => {
    if (end > from) out.push(JSON.stringify(all.slice(from, end)).slice(1, -1));
    from = end + 1;
  };
  for (let i = 0; i < all.length; i++) {
    const [key, kind, token, result, then] = all[i];
    if (kind !== 's' || then === null) continue;
    upTo(i);
    // Sent without a copy over several wires: when it was not changed since, the host makes the copies.
    const now = JSON.stringify(result),
      before = typeof then === 'string' ? then : JSON.stringify(then);
    const same = now === before && result.length === 1 && result[0]?.length === 1;
    out.push(
      same
        ? '["' + key + '","m",' + now.slice(1, -1) + ']'
        : JSON.stringify([key, kind, token]).slice(0, -1) + ',' + now + ',' + before + ']'
    );
  }
  upTo(all.length);
  return out;
}
const moved = new Set();
// Messages for nodes of this isolate, in order; those of a run of function nodes never leave it.
const SLICE_MS = 8;
let waiting = [],
  promised = false,
  alone = false, // others wait outside: what is sent must queue behind them
  isStepping = false, // the companion works on the messages of a call
  running = null;
let head = 0; // no finally here: it does not run when the host ends what runs
const forget = () => {
  waiting = head < waiting.length ? waiting.slice(head) : [];
  head = 0;
  running = null;
};
function work() {
  const end = Date.now() + SLICE_MS;
  while (head < waiting.length) {
    running = waiting[head++];
    vgd.run(running.self, running.token, running.msg);
    write();
    if ((head & 15) === 0 && Date.now() > end) break;
  }
  forget();
}
let timers = 0;
const calls = new Map(),
  links = new Map();
// What of a node its code at start and stop has.
const outside = ({ on, linkcall, ...node }) => node;
// Asks the host for something that takes a while.
function ask(self, kind, ...rest) {
  const id = ++timers;
  const answered = new Promise((resolve, reject) => {
    links.set(id, { resolve, reject });
  });
  report(self, kind, id, ...rest);
  return answered;
}
// Other nodes hear of it; what follows must not overtake them.
function report(self, ...op) {
  alone = true;
  self.op(...op);
}
const textOf = value =>
  typeof value === 'string'
    ? value
    : isError(value)
      ? String(value)
      : value !== null && typeof value === 'object'
        ? JSON.stringify(value)
        : String(value);

const extras = error => ({
  ...(Object.hasOwn(error, 'code') ? { code: error.code } : {}),
  ...(Object.hasOwn(error, 'cause') ? { cause: pack(error.cause) } : {})
});
// What the host is told of something thrown; an Error is also left in the message.
function failure(error, msg) {
  if (
    isError(error) ||
    (error !== null && typeof error === 'object' && Object.hasOwn(error, 'stack'))
  ) {
    companion?.explain?.(error);
    const line = lineOf(error);
    // Named where it was thrown by the body itself, before the first await.
    const calls =
      error.name === 'ReferenceError'
        ? (error.stack ?? '').split('\n').filter(line => /^\s+at (?!.*\bnode:)/.test(line))
        : [];
    const where =
      calls.length > 1
        ? /at (?:async )?(?:(?:eval|(?:Object\.)?run) \()?<anonymous>:(\d+):(\d+)\)?$/.exec(
            calls[0]
          )
        : null;
    if (error.name === 'ReferenceError' && !line)
      error.message =
        String(error) +
        (where ? ' (line ' + (Number(where[1]) - 1) + ', col ' + where[2] + ')' : '');
    if (msg !== undefined) msg.error = error;
    return { message: String(error) + line, ...extras(error) };
  }
  return { message: typeof error === 'string' ? error : String(JSON.stringify(error)) };
}
function reported(error, heard) {
  const told = typeof error === 'boolean' ? error : error || '';
  if (told === null || typeof told !== 'object') return { message: String(told) };
  return { message: heard || isError(told) ? String(told) : textOf(told), ...extras(told) };
}

function results(self, token, msgid, msgs, copy, live = false) {
  if (msgs === null || msgs === undefined) return;
  msgid ??= generateId();
  const odd = []; // types that Node-RED complains of a second time when it sends the others
  let count = 0;
  const list = (Array.isArray(msgs) ? msgs : [msgs]).map(port => {
    if (!port) {
      if (port !== null && port !== undefined) odd.push(typeof port);
      return null;
    }
    return (Array.isArray(port) ? port : [port]).filter(msg => {
      if (msg === null || msg === undefined) return false;
      if (typeof msg === 'object' && !(msg instanceof Buffer) && !Array.isArray(msg)) {
        if (!(count++ === 0 && copy) && msg[TOKEN] === undefined) msg._msgid = msgid;
        return true;
      }
      const type =
        typeof msg !== 'object'
          ? typeof msg
          : msg instanceof Buffer
            ? 'Buffer'
            : Array.isArray(msg)
              ? 'Array'
              : 'Date';
      report(
        self,
        'e',
        null,
        { message: 'Function tried to send a message of type ' + type },
        null
      );
      if (typeof msg !== 'object') odd.push(type);
      return false;
    });
  });
  if (!count) return;
  for (const type of odd)
    report(self, 'e', null, { message: 'Node tried to send a message of type ' + type }, null);
  const first = list[0];
  if (
    self.next !== null &&
    !(realms?.isObserved && self.next.realm !== self.realm) && // it has to be adopted
    count === 1 &&
    list.length === 1 &&
    !alone &&
    (!companion || isStepping) &&
    first[0]._linkSource === undefined
  ) {
    self.passed++;
    moved.add(self);
    waiting.push({ self: self.next, msg: first[0], token: -1 });
    return;
  }
  alone = true; // what follows must not overtake it
  companion?.stir();
  if (count === 1 && list.length === 1 && !(live && self.spec.several)) {
    // The usual case: messages for output 0 alone, written down when their handler has returned.
    const last = ops.at(-1),
      kind = first[0][TOKEN] === undefined ? 'm' : 'M';
    if (last !== undefined && last[1] === kind && last[0] === self.key) last[2].push(first[0]);
    else ops.push([self.key, kind, [first[0]]]);
  } else {
    // The code may change later what it sends without a copy; the text of now is its cheapest copy.
    const held = pack(list),
      copied = live && self.spec.several;
    self.op(
      's',
      token,
      held,
      !copied ? null : held === list ? JSON.stringify(list) : pack(clone(list))
    );
  }
}

function isEmpty(values) {
  for (const _ in values) return false;
  return true;
}
