// Reports a peer's status and connections to Python.
'use strict';

const MAX_CONNECTIONS = 200;
const MAX_TOPICS = 20;
const MAX_CHARACTERS = 200;
/** Changes within this interval are reported together. */
const SETTLE_MS = 50;
/** Latencies change without an event. */
const REFRESH_MS = 10000;

function transportOf(address) {
  if (address.includes('/webrtc')) return 'webrtc';
  if (address.includes('/p2p-circuit')) return 'relay';
  return /\/wss?(\/|$)/.test(address) ? 'websocket' : 'tcp';
}

/** Call `notify` with the status now and after each change; returns a status getter. */
function watchFacts(node, notify) {
  const agents = new Map();
  const { pubsub } = node.services;
  let last, timer;

  function look() {
    timer = undefined;
    const topics = new Map();
    for (const [topic, peers] of pubsub.topics)
      for (const peer of peers) {
        const own = topics.get(peer) ?? topics.set(peer, []).get(peer);
        if (own.length < MAX_TOPICS) own.push(topic.slice(0, MAX_CHARACTERS));
      }
    const connections = node.getConnections().slice(0, MAX_CONNECTIONS);
    const facts = {
      id: String(node.peerId),
      addresses: node.getMultiaddrs().map(String),
      connections: connections.map(({ remotePeer, remoteAddr, direction, rtt }) => ({
        peer: String(remotePeer),
        address: String(remoteAddr),
        transport: transportOf(String(remoteAddr)),
        direction,
        agent: agents.get(String(remotePeer)) ?? '',
        latency_ms: rtt ?? null,
        topics: topics.get(String(remotePeer)) ?? []
      }))
    };
    if (last !== (last = JSON.stringify(facts))) notify(facts);
    return facts;
  }

  const soon = () => (timer ??= setTimeout(look, SETTLE_MS));
  node.addEventListener('peer:identify', ({ detail }) => {
    if (detail.agentVersion)
      agents.set(String(detail.peerId), detail.agentVersion.slice(0, MAX_CHARACTERS));
  });
  node.addEventListener('peer:disconnect', ({ detail }) => agents.delete(String(detail)));
  for (const event of ['connection:open', 'connection:close', 'peer:identify', 'self:peer:update'])
    node.addEventListener(event, soon);
  pubsub.addEventListener('subscription-change', soon);
  setInterval(soon, REFRESH_MS);
  look();
  return look;
}

module.exports = { watchFacts };
