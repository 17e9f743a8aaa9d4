// Look-ups in the Kademlia DHT: peers, providers and values.
'use strict';

/** A record must fit in one DHT message; IPNS has the same limit. */
const MAX_VALUE_BYTES = 10240;
const MAX_PROVIDERS = 20;

function checkSize(value) {
  if (value.length > MAX_VALUE_BYTES)
    throw new Error(
      `The value is ${value.length} bytes, which exceeds the limit of ${MAX_VALUE_BYTES}. Become its provider, and send it over a stream.`
    );
}

/** Values have no signature or timestamp, so select the one that most peers have. */
function commonest(_, values) {
  const counts = values.map(value => values.filter(other => !Buffer.compare(value, other)).length);
  return counts.lastIndexOf(Math.max(...counts)); // the first is this peer's own, and may be stale
}

function dhtOptions({ dht, dht_protocol: protocol, namespaces }) {
  const each = what => Object.fromEntries(namespaces.map(name => [name, what]));
  return {
    protocol,
    clientMode: dht === 'client',
    validators: each(async (_, value) => checkSize(value)),
    selectors: each(commonest)
  };
}

async function dhtVerbs(load, node, { namespaces }) {
  const { CID } = await load('multiformats/cid');
  const { sha256 } = await load('multiformats/hashes/sha2');
  const raw = await load('multiformats/codecs/raw');
  const { peerIdFromString } = await load('@libp2p/peer-id');

  const described = ({ id, multiaddrs }) => ({
    id: String(id),
    addresses: multiaddrs.map(each =>
      `${each}`.endsWith(`/${id}`) ? `${each}` : `${each}/p2p/${id}`
    )
  });

  function dht() {
    if (node.services.dht) return node.services.dht;
    throw new Error(
      'This peer has its DHT turned off. Set it to server or client in the libp2p-peer node.'
    );
  }

  async function contentId(key) {
    try {
      return CID.parse(key);
    } catch {
      return CID.createV1(raw.code, await sha256.digest(Buffer.from(key)));
    }
  }

  function recordKey(key) {
    const whole = key.startsWith('/') ? key : `/${namespaces[0] ?? ''}/${key}`;
    const [, namespace, name] = whole.split('/');
    if (namespaces.includes(namespace) && name !== undefined) return Buffer.from(whole);
    throw new Error(
      `The key ${JSON.stringify(whole.slice(0, 200))} is not in a namespace of this peer (${namespaces.join(', ') || 'none'}). Use /NAMESPACE/NAME, or add its namespace to the libp2p-peer node.`
    );
  }

  /** Count the peers that acknowledged a message of a type. */
  async function takers(events, messageName) {
    const peers = new Set();
    for await (const event of events)
      if (event.name === 'PEER_RESPONSE' && event.messageName === messageName)
        peers.add(String(event.from));
    return peers.size;
  }

  return {
    async peer({ key }, signal) {
      if (key === String(node.peerId))
        return described({ id: node.peerId, multiaddrs: node.getMultiaddrs() });
      let id;
      try {
        id = peerIdFromString(key);
      } catch {
        throw new Error(
          `${JSON.stringify(key.slice(0, 200))} is not a valid peer ID. Use one such as 12D3KooW….`
        );
      }
      for await (const event of dht().findPeer(id, { signal }))
        if (event.name === 'FINAL_PEER' && event.peer.id.equals(id)) return described(event.peer);
    },

    async providers({ key }, signal) {
      const providers = new Map();
      for await (const event of dht().findProviders(await contentId(key), { signal })) {
        if (event.name === 'PROVIDER')
          for (const peer of event.providers) providers.set(String(peer.id), described(peer));
        if (providers.size >= MAX_PROVIDERS) break;
      }
      return providers.size ? [...providers.values()] : null;
    },

    async provide({ key }, signal) {
      return takers(dht().provide(await contentId(key), { signal }), 'ADD_PROVIDER');
    },

    async get({ key }, signal) {
      let value;
      for await (const event of dht().get(recordKey(key), { signal }))
        if (event.name === 'VALUE') value = Buffer.from(event.value);
      return value;
    },

    async put({ key, data }, signal) {
      checkSize(data);
      return takers(dht().put(recordKey(key), data, { signal }), 'PUT_VALUE');
    }
  };
}

module.exports = { dhtOptions, dhtVerbs };
