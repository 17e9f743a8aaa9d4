// Node-RED's Express applications. They listen on private sockets, and Python relays what comes to
// the flows' port for the routes that they have claimed (../web_routes.py).
'use strict';
const http = require('node:http');
const { once } = require('node:events');
const blame = require('./blame');
const border = require('../../../services/nodejs/scripts/border');
const relayed = require('./relayed');

const REQUEST_KEYS = [
  'method',
  'url',
  'originalUrl',
  'path',
  'headers',
  'params',
  'query',
  'body',
  'cookies',
  'ip'
];
const METHODS = ['use', 'route', 'all', 'get', 'head', 'post', 'put', 'patch', 'delete', 'options'];
/** The prefixes that packages have claimed. Express cannot remove them. */
const prefixes = new Map();

const claim = (kind, path) => border.notify('claim', [kind, path], blame.owner().package ?? '');

/** Claim the first segment of a route if it is plain text, else all paths. */
function claimPrefix(kind, route) {
  if (Array.isArray(route)) return route.forEach(each => claimPrefix(kind, each));
  const segments = typeof route === 'string' ? route.split('/').filter(Boolean) : [];
  const prefix = /^[\w.~-]+$/.test(segments[0] ?? '') ? `/${segments[0]}` : '';
  if (prefixes.has(kind + prefix)) return;
  prefixes.set(kind + prefix, [kind, prefix]);
  claim(kind, prefix);
}

/** An *http in* node claims only its own route, so that other flows can use the paths around it. */
const isHttpIn = (method, route, handler) =>
  /^(get|post|put|patch|delete)$/.test(method) &&
  typeof route === 'string' &&
  handler?.name === 'cookieParser';

/**
 * Wrap the error handler of an *http in* node, which answers 500. In Node-RED, the admin API parses
 * JSON and forms below its root first, and answers with the parser's status.
 */
const withParserStatus = (handler, adminRoot) => (error, req, res, next) => {
  const isParsers = /^(entity|charset|encoding|parameters|querystring)\.|^Z_/.test(
    error.type ?? error.code
  );
  const path = `${req.baseUrl}${req.path}/`.toLowerCase();
  if (isParsers && (error.status === 413 || path.startsWith(adminRoot.toLowerCase())))
    return handler(error, req, { sendStatus: () => res.sendStatus(error.status ?? 400) }, next);
  handler(error, req, res, next);
};

function watchRoutes(app, kind, adminRoot) {
  for (const method of METHODS) {
    const own = app[method];
    app[method] = function (route, ...rest) {
      if (kind === 'app' && isHttpIn(method, route, rest[0])) {
        claim(method, route);
        if (rest.at(-1).length === 4) rest.push(withParserStatus(rest.pop(), adminRoot));
      } else if (method !== 'get' || rest.length) claimPrefix(kind, route); // `get(name)` reads a setting
      return own.call(this, route, ...rest);
    };
  }
}

/** Claim the routes and WebSockets of the core nodes that run now, and release the others. */
function settleClaims(httpNode, listeners) {
  const current = [...listeners].map(node => ['app', `/${node.path.replace(/^\/|\/$/g, '')}`]);
  for (const { route } of httpNode._router?.stack ?? []) {
    const [first] = route?.stack ?? [];
    if (first && isHttpIn(first.method, route.path, first))
      current.push([first.method, route.path]);
  }
  for (const each of current) claim(...each);
  claim('only', [...current, ...prefixes.values()]);
}

/** Return the running *websocket-listener* nodes, kept up to date. */
function watchListeners(fromRuntime) {
  const listeners = new Set();
  const flowUtil = fromRuntime('@node-red/runtime/lib/flows/util');
  const { createNode } = flowUtil;
  flowUtil.createNode = async (...parameters) => {
    const node = await createNode(...parameters);
    if (node?.type === 'websocket-listener' && node.isServer && typeof node.path === 'string') {
      listeners.add(node);
      node.on('close', () => listeners.delete(node));
    }
    return node;
  };
  return listeners;
}

function allows(scope, permission) {
  const kind = /(?:^|\.)(read|write)$/.exec(permission)?.[1];
  const enough = ['*', permission, ...(kind ? [kind, `*.${kind}`] : [])];
  return permission === '' || scope.some(each => enough.includes(each));
}

/** `RED.auth`. Python has identified the caller of an admin route, or says why it could not. */
const auth = {
  needsPermission: permission => (req, res, next) => {
    const { scope, user, status = 401, challenge, text = 'Unauthorized' } = relayed.callerOf(req);
    if (!scope) {
      if (challenge) res.set('WWW-Authenticate', challenge);
      return res.status(status).type('text').end(text);
    }
    if (![permission].flat().every(each => allows(scope, each))) return res.status(401).end();
    if (user) Object.assign(req, { user, authInfo: { scope } });
    next();
  }
};

async function serve(server, RED, fromRuntime, { webSocket, adminSocket }) {
  const express = fromRuntime('express');
  const { httpNode, httpAdmin } = RED;
  const { settings } = RED._;
  const listeners = watchListeners(fromRuntime);
  let isRunning = false;
  fromRuntime('@node-red/util').events.prependListener('flows:started', () => {
    isRunning = true;
    settleClaims(httpNode, listeners);
  });

  const app = relayed.createApp(express, settings);
  app.use((req, res, next) => ((req.body = {}), next())); // as Node-RED's admin API leaves it
  if (relayed.isMiddleware(settings.httpNodeAuth))
    app.use(settings.httpNodeRoot, settings.httpNodeAuth);
  app.use(settings.httpNodeRoot, httpNode);
  app.use((req, res, next) =>
    isRunning ? next() : res.status(503).set('Retry-After', '1').end('Node.js is starting.\n')
  );
  app.use(relayed.passOn);
  watchRoutes(httpNode, 'app', settings.httpAdminRoot);
  relayed.acceptSockets(server, settings.inboundWebSocketTimeout || 5000);
  server.on('request', app).on('newListener', (event, listener) => {
    const isCore =
      listener.name === 'handleServerUpgrade' && /@node-red.nodes/.test(new Error().stack);
    if (event === 'upgrade' && !isCore) setImmediate(claimPrefix, 'app', '');
  });

  const limit = settings.apiMaxLength;
  const adminApp = relayed.createApp(express, settings).use((req, res, next) => {
    if (relayed.callerOf(req).isForm)
      req.url = req.originalUrl = settings.httpAdminRoot + req.url.slice(1);
    next();
  });
  adminApp.use(express.json({ limit }), express.urlencoded({ limit, extended: true }));
  adminApp.use(settings.httpAdminRoot, httpAdmin).use(relayed.passOn);
  watchRoutes(httpAdmin, 'admin');
  const admin = relayed.createServer().on('request', adminApp);
  await Promise.all([
    once(server.listen(webSocket), 'listening'),
    once(admin.listen(adminSocket), 'listening')
  ]);
}

/** A message in which a request of Express is data, so that core nodes can read and answer it. */
function outgoing(msg) {
  if (!(msg.req instanceof http.IncomingMessage)) return msg;
  const req = Object.fromEntries(
    REQUEST_KEYS.map(key => [key, msg.req[key]]).filter(pair => pair[1] !== undefined)
  );
  req.headers = { ...req.headers };
  return { ...msg, req, res: msg.res?._res ?? msg.res };
}

/** Write the answer of a core node, or a part of it; only the first part has a status. */
function respond(response, status, headers, body, isLast) {
  if (status && !response.headersSent) {
    for (const [name, value] of headers) response.appendHeader(name, value);
    response.writeHead(status);
  }
  if (isLast) response.end(body);
  else if (body.length) response.write(body);
  else response.flushHeaders();
}

module.exports = { auth, createServer: relayed.createServer, outgoing, respond, serve };
