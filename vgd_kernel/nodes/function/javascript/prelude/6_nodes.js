// Defines function nodes in the engine, and dispatches the host's requests. Node-RED gives each
// function node separate globals. Nodes that cannot observe this share a realm.

// Throws what Node-RED throws for the name of a variable that is not a string.
const namesParent = key => key.startsWith('$parent.');

// Node-RED gives each function node globals of its own. Where nobody can see that, they share some.
let sharedRealm = null;
function load(self, source, isApart) {
  if (realms) {
    const refuse = error => report(self, 'e', null, failure(self, error), {});
    const { value, realm } = realms.load(source, isApart, refuse);
    self.realm = realm;
    self.scope = realm?.global;
    return value;
  }
  const evaluate = isApart ? __host.realm() : (sharedRealm ??= __host.realm());
  self.scope = evaluate('this');
  return evaluate(source);
}
function outcomeOf(work) {
  try {
    return JSON.stringify({ value: pack(work()) });
  } catch (error) {
    return JSON.stringify({ error: String(error?.message ?? error) });
  }
}
const printed = value => (isDate(value) ? (value.toJSON() ?? String(value)) : textOf(value));
// All functions share an isolate's modules, which act for the function that is running.
const current = () => running?.self ?? [...nodes.values()].at(-1);
parts.nextTurn = call => timer(current(), call, 0, [], false);
parts.unheard = error => report(current(), 'e', null, failure(current(), error), {});
const vgd = (globalThis.__vgd = {
  define(key, spec, apart, source) {
    const facts = receive(spec.facts);
    const self = {
      key,
      spec,
      seed: facts.seed,
      recent: new Map(),
      next: null,
      passed: 0,
      env: facts.env,
      closers: [],
      op(...op) {
        ops.push([key, ...op]);
        sidecar?.stir();
      }
    };
    const log = level => said => {
      const isText = isError(said) || typeof said === 'string';
      const text = isText ? String(said) : encodeObject({ msg: said }).msg;
      const isEncoded = typeof said === 'object' && String(text).includes('"__enc__":true');
      if (isEncoded && !isError(said)) self.op('l', level, null, inspectable(said));
      else self.op('l', level, text, level === 'warn' ? inspectable(said) : null);
    };
    const print =
      level =>
      (...args) =>
        self.op('l', level, args.map(printed).join(' '));
    self.node = {
      id: spec.id,
      name: spec.name ?? undefined,
      path: spec.path,
      outputCount: spec.outputs,
      log: log('info'),
      warn: log('warn'),
      debug: log('debug'),
      trace: log('debug'),
      error(error, msg, token = null) {
        const heard = msg !== null && typeof msg === 'object';
        report(
          self,
          'e',
          token,
          reported(self, error, heard),
          heard ? pack(cloneMessage(msg)) : null
        );
      },
      status(status) {
        if (status === null || status === undefined)
          throw new TypeError(
            'Cannot read properties of ' + status + " (reading 'hasOwnProperty')"
          );
        const lacksText = Object.hasOwn(status, 'text') && (status.text ?? null) === null;
        if (lacksText && askHost('statusHeard', key))
          throw new TypeError(`Cannot read properties of ${status.text} (reading 'toString')`);
        report(
          self,
          'u',
          typeof status === 'object' ? pack(clone(status)) : { text: String(status) }
        );
      },
      on(event, call) {
        if (event === 'input')
          throw new Error("Cannot add listener to 'input' event within Function");
        if (event === 'close') self.closers.push(call);
      },
      linkcall: async (target, msg, options, origin = null) => {
        if (typeof target !== 'string' || target.trim() === '')
          throw new Error('Error link call target parameter is not valid, expected a string');
        if (typeof msg !== 'object' || msg === null)
          throw new Error('Error link call msg parameter is not valid, expected an object');
        const sent = options?.clone === false ? msg : cloneMessage(msg),
          { msg: back, same } = await ask(
            self,
            'k',
            target,
            pack(sent),
            Number(options?.timeout) || null,
            origin
          );
        if (!same) return back;
        for (const key of Object.keys(sent)) delete sent[key];
        return Object.assign(sent, back);
      }
    };
    const flow = store(self, 'flow'),
      global = store(self, 'global');
    const { set, get, keys } = store(self, 'node');
    const context = {
      set,
      get,
      keys,
      global: withProperties('global', global, self.seed),
      flow: withProperties('flow ' + spec.flow, flow, null)
    };
    const console = {
      log: print('info'),
      info: print('info'),
      warn: print('warn'),
      error: print('error'),
      debug: print('debug')
    };
    const env = {
      get: name => {
        const isParents = namesParent(name);
        if (!Object.hasOwn(self.env, name)) {
          if (spec.envKnown && !isParents) return environment_?.[name];
          self.env[name] = askHost('env', key, String(name));
        }
        return clone(self.env[name]) ?? environment_?.[name]; // a package may have set it
      }
    };
    const ownTimers = timersOf(self),
      later = ownTimers.setTimeout;
    self.code = load(
      self,
      `${source}\n//# sourceURL=${spec.isTypeScript ? 'typescript-' + key : 'function-code'}`,
      apart
    )(
      context,
      flow,
      global,
      env,
      { util: { ...redUtil, ...utilOf(self) } },
      Buffer,
      util,
      console,
      later,
      ownTimers.setInterval,
      cancel,
      cancel,
      parts.URL,
      parts.URLSearchParams,
      util.promisify,
      Date,
      spec.libs.map(name => {
        const plain = name.replace(/^node:/, ''),
          module = MODULES[name] ?? MODULES[plain];
        if (plain === 'timers') return { ...module, ...ownTimers };
        if (plain !== 'timers/promises') return module;
        return {
          ...module,
          setTimeout: later[promised_],
          setImmediate: value => later[promised_](0, value),
          scheduler: { wait: later[promised_] }
        };
      })
    );
    nodes.set(key, self);
    return true;
  },
  enter(request) {
    const key = request.key;
    if (request.contexts) applyUpdates(JSON.parse(request.contexts));
    if (request.rest) {
      const culprit = running?.self ?? nodes.get(key);
      // The host terminated the script: the current message fails, and the others continue.
      if (running) {
        if (request.heavy) {
          ops = [];
          written = [];
        }
        running.self.op('f', running.token, request.rest, request.heavy ? null : pack(running.msg));
        forget();
      } else nodes.get(key)?.op('e', null, request.rest, {});
      recoverContexts(culprit, request.retained);
      return this.drain();
    }
    if (reportedSlots.length) reportedSlots = [];
    if (request.forget) {
      ops = [];
      written = [];
      waiting = [];
      forget();
      return '[]';
    }
    if (request.call) return outcomeOf(() => request.call(...request.args));
    if (request.close) return this.close(key);
    const self = nodes.get(key);
    if (!self) return '[]';
    alone = request.alone === true;
    if (request.free) for (const number of request.free) lent.delete(number);
    if (request.current)
      for (const other of request.current.split(' ')) sidecar.lacksContexts(nodes.get(other));
    if (request.fire !== undefined || request.answer) useRecent(self);
    if (request.next)
      for (const from of Object.keys(request.next))
        nodes.get(from).next = nodes.get(request.next[from]) ?? null;
    if (request.around)
      for (const other of Object.keys(request.around))
        Object.assign(nodes.get(other).spec, request.around[other]);
    if (request.more) promised = false;
    if (request.use)
      self.part = {
        names: new Set(request.use.names),
        written: new Set(request.use.written),
        deletes: request.use.deletes
      };
    if (request.ahead) return this.ahead(self, request);
    const { msgs, narrow } = request,
      parts = request.parts ?? narrow;
    if (msgs)
      for (let i = 0; i < msgs.length; i++)
        waiting.push({ self, msg: msgs[i], token: request.first + i });
    if (parts)
      for (let i = 0; i < parts.length; i++) {
        const msg = parts[i],
          token = request.first + i;
        msg[PART] = self.part;
        msg[TOKEN] = token;
        if (narrow) narrowed.set(msg.req, JSON.stringify(msg.req));
        waiting.push({ self, msg, token });
      }
    if (request.fire !== undefined) {
      const call = calls.get(request.fire);
      if (call) {
        if (!call.repeat) calls.delete(request.fire);
        realms?.enter(call.self.realm);
        call.run();
      }
    }
    if (request.answer) {
      const [id, good, value] = request.answer;
      const link = links.get(id);
      links.delete(id);
      if (good) link?.resolve(value);
      else
        link?.reject(
          Object.assign(new Error(value.message ?? value), value.code ? { code: value.code } : {})
        );
    }
    if (request.init) this.init(self);
    if (sidecar) return this.beginSteps(request.first !== undefined);
    if (waiting.length) work();
    if (request.waits) realms?.enter(self.realm); // for its promises
    return request.waits ? '' : this.drain();
  }
});
