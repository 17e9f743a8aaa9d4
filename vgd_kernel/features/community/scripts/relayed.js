// An HTTP server for the requests that Python relays from the flows' port (../http_proxy.py).
'use strict';
const http = require('node:http');

const CALLER = Symbol('caller');
const HANDED_OVER = Symbol('handed over');

/** What Python knows about the sender of a request. */
const callerOf = req => req[CALLER] ?? {};

/** Make a request look as if its client had connected to this process. */
function adopt(req) {
  const caller = (req[CALLER] = JSON.parse(req.headers['x-vgd-caller'] ?? '{}'));
  delete req.headers['x-vgd-caller'];
  if (caller.connection) req.headers.connection ??= caller.connection;
  const [remoteAddress, remotePort] = caller.client ?? [];
  const [localAddress, localPort] = caller.server ?? [];
  const encrypted = caller.isSecure || undefined;
  const facts = { remoteAddress, remotePort, localAddress, localPort, encrypted };
  for (const [key, value] of Object.entries(facts))
    if (req.socket[key] !== value)
      Object.defineProperty(req.socket, key, { value, configurable: true });
}

function createServer() {
  const server = http.createServer({
    requestTimeout: 0,
    keepAliveTimeout: 0,
    maxHeaderSize: 2 ** 16,
    requireHostHeader: false
  });
  const { emit } = server;
  // not a listener: Socket.IO puts itself before all listeners
  server.emit = function (event, req, ...rest) {
    // only the upgrade has passed Python's guards
    if (event === 'request' && req.socket[HANDED_OVER]) return req.socket.destroy();
    if (event === 'request' || event === 'upgrade') adopt(req);
    return emit.call(this, event, req, ...rest);
  };
  return server.setMaxListeners(0);
}

/** Take the connections that Python hands over, and close the WebSockets that nobody accepts. */
function acceptSockets(server, waitMs) {
  server.on('upgrade', (req, socket) => {
    socket.on('error', () => {});
    setTimeout(() => socket.bytesWritten || socket.destroy(), waitMs);
  });
  process.on('message', (message, socket) => {
    if (!message?.vgdHead || !socket) return;
    socket[HANDED_OVER] = true;
    server.emit('connection', socket);
    socket.emit('data', Buffer.from(message.vgdHead, 'latin1'));
  });
}

/** The last middleware: the request continues in Python, with what other middleware changed. */
function passOn(req, res, next) {
  if (!callerOf(req).mayPass || res.headersSent) return next();
  const headers = Object.entries(req.headers).flatMap(([name, values]) =>
    [values ?? []].flat().map(value => [name, String(value)])
  );
  res.sendDate = false;
  res.setHeader('x-vgd-passed', Buffer.from(JSON.stringify([req.url, headers])).toString('base64'));
  res.end();
}

/** An Express application with the user's `httpServerOptions`. */
function createApp(express, settings) {
  const app = express().disable('x-powered-by');
  for (const pair of Object.entries(settings.httpServerOptions ?? {})) app.set(...pair);
  return app;
}

const isMiddleware = value =>
  typeof value === 'function' || (Array.isArray(value) && value.length > 0);

module.exports = { acceptSockets, callerOf, createApp, createServer, isMiddleware, passOn };
