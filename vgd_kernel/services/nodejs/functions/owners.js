// Tracks the function node that owns each callback and resource, so that they close with it.
'use strict';
const { AsyncLocalStorage } = require('node:async_hooks');
const { subscribe } = require('node:diagnostics_channel');

const owner = new AsyncLocalStorage();
const closers = new Map(); // by the key of a node

function own(thing, close) {
  const key = owner.getStore();
  if (key === undefined) return;
  const open = closers.get(key) ?? new Set();
  closers.set(key, open.add(close));
  queueMicrotask(() => thing.once('close', () => open.delete(close))); // it may be half made
}

// A listening server is a message source, so it does not keep a run busy.
subscribe('tracing:net.server.listen:asyncStart', ({ server }) => {
  own(server.unref(), () => server.close());
  const key = owner.getStore();
  server.prependListener('connection', socket => {
    owner.enterWith(key);
    own(socket, () => socket.destroySoon());
  });
});
subscribe('udp.socket', ({ socket }) => own(socket.unref(), () => socket.close()));
subscribe('net.client.socket', ({ socket }) =>
  own(socket, () => (socket.connecting ? socket.destroy() : socket.destroySoon()))
);
subscribe('child_process', ({ process: child }) => own(child, () => child.kill()));

module.exports = {
  current: () => owner.getStore(),
  runAs(key) {
    if (owner.getStore() !== key) owner.enterWith(key);
  },
  closeAllOf(key) {
    for (const close of closers.get(key) ?? [])
      try {
        close();
      } catch (error) {
        if (error.code !== 'ERR_SOCKET_DGRAM_NOT_RUNNING') throw error; // its own code was first
      }
    closers.delete(key);
  }
};
