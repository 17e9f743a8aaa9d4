// One js-libp2p peer for ../peer.py. Its argument is the folder that the packages are installed in.
//
// Python sends `start` once, then `route`, `unroute` and `hold` for what nodes listen to, and `ask`
// with one of the verbs below. This end sends `facts`, `failed`, `answer`, `arrival` and `refusal`.
'use strict';
const path = require('node:path');
const { pathToFileURL } = require('node:url');
const border = require('../../../services/nodejs/scripts/border');
const { dhtVerbs } = require('./dht');
const { watchFacts } = require('./facts');
const { startPeer } = require('./peer');
const { Streams } = require('./streams');

const loader = import(pathToFileURL(path.join(process.argv[2], 'load.mjs')));
const load = async name => (await loader).default(name);

/** Topics by the number of their route. */
const topics = new Map();
let node, streams, verbs;
/** Route changes run in order, after startup. */
let turn = Promise.resolve();

function inTurn(work) {
  turn = turn.then(work);
}

async function start(options) {
  try {
    node = await startPeer(load, options);
  } catch (error) {
    border.notify('failed', error.message);
    border.exitAfterTurn();
  }
  streams = await Streams.open(load, node, options.mostBytes);
  verbs = {
    ...(await dhtVerbs(load, node, options)),
    publish,
    send: (what, signal) => streams.send(what, signal),
    reply: (what, signal) => streams.reply(what, signal)
  };
  node.services.pubsub.addEventListener('message', ({ detail }) => {
    if (detail.data.length > options.mostBytes) return;
    for (const [number, topic] of topics)
      if (topic === detail.topic)
        border.notify('arrival', number, String(detail.from), Buffer.from(detail.data), '');
  });
  const notify = facts => border.notify('facts', facts);
  inTurn(() => (verbs.self = watchFacts(node, notify))); // after the first routes
}

/** Returns the number of other peers that the message was sent to. */
async function publish({ topic, data }) {
  const { recipients } = await node.services.pubsub.publish(topic, data);
  return recipients.filter(peer => String(peer) !== String(node.peerId)).length;
}

async function route(number, what) {
  try {
    if (what.topic === undefined) return await streams.route(number, what);
    topics.set(number, what.topic);
    node.services.pubsub.subscribe(what.topic);
  } catch (error) {
    border.notify('refusal', number, error.message);
  }
}

async function unroute(number) {
  const topic = topics.get(number);
  if (!topics.delete(number)) return streams.unroute(number);
  if (![...topics.values()].includes(topic)) node.services.pubsub.unsubscribe(topic);
}

async function ask(number, verb, what, timeoutS) {
  const signal = AbortSignal.timeout(Math.ceil(timeoutS * 1000));
  try {
    border.notify('answer', number, null, (await verbs[verb](what, signal)) ?? null);
  } catch (error) {
    const late = `No response within ${timeoutS} s. Check the peer's address and the bootstrap addresses, or increase the timeout.`;
    border.notify('answer', number, signal.aborted ? late : error.message || String(error), null);
  }
}

border.listen({
  start: options => inTurn(() => start(options)),
  route: (number, what) => inTurn(() => route(number, what)),
  unroute: number => inTurn(() => unroute(number)),
  hold: (number, isHeld) => inTurn(() => streams.hold(number, isHeld)),
  ask: (...call) => inTurn(() => void ask(...call)),
  stop: () => inTurn(() => node.stop().finally(border.exitAfterTurn))
});

// An error that a remote peer causes in one connection must not close the others.
process.on('unhandledRejection', error => console.error(String(error?.stack ?? error)));
