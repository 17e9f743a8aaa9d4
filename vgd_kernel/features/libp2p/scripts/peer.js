// Creates the js-libp2p node. It contacts only the addresses in its options: the library's public
// STUN servers are disabled, and there is no default bootstrap list.
'use strict';
const { createHash, X509Certificate } = require('node:crypto');
const { dhtOptions } = require('./dht');

const REDIAL_MS = 2000;
const MDNS_MS = 5000;
const LOOPBACK = /^\/ip4\/127\./;

async function parseAddresses(load, texts, field) {
  const { multiaddr } = await load('@multiformats/multiaddr');
  return texts.map(text => {
    try {
      return multiaddr(text);
    } catch (error) {
      throw new Error(
        `The ${field} address "${text}" is not a valid multiaddress (${error.message}). Use one such as /ip4/192.168.1.7/tcp/4001 in the libp2p-peer node.`,
        { cause: error }
      );
    }
  });
}

async function parseKey(load, text) {
  const { privateKeyFromProtobuf } = await load('@libp2p/crypto/keys');
  try {
    return await privateKeyFromProtobuf(Buffer.from(text, 'base64'));
  } catch {
    throw new Error(
      "Cannot read the private key. Use libp2p's base64 protobuf format, as in Kubo's config, or remove the key to generate one."
    );
  }
}

/** The two WebRTC transports; none if their native module is missing and no address needs it. */
async function webRtcTransports(load, options) {
  let webrtc;
  try {
    webrtc = await load('@libp2p/webrtc');
  } catch (error) {
    if (![...options.listen, ...options.bootstrap].some(text => text.includes('/webrtc')))
      return [];
    throw new Error(
      `WebRTC cannot be loaded on ${process.platform} ${process.arch} (${error.message.split('\n')[0]}), because node-datachannel has no build for it. Use TCP and WebSocket addresses.`,
      { cause: error }
    );
  }
  const rtcConfiguration = { iceServers: options.ice_servers.map(urls => ({ urls })) };
  const digest = createHash('sha256').update(new X509Certificate(options.certificate).raw).digest();
  const certificate = {
    privateKey: options.certificateKey,
    pem: options.certificate,
    certhash: `u${Buffer.concat([Buffer.from([0x12, 32]), digest]).toString('base64url')}`
  };
  return [
    webrtc.webRTCDirect({ rtcConfiguration, certificate }),
    webrtc.webRTC({ rtcConfiguration })
  ];
}

/** mDNS; a peer that only listens on the loopback interface is not announced beyond it. */
async function discovery(load, listen) {
  const make = (await load('@libp2p/mdns')).mdns({ interval: MDNS_MS });
  if (!listen.length || !listen.every(text => LOOPBACK.test(text))) return make;
  const multicastDns = (await load('multicast-dns')).default;
  return components => {
    const service = make(components);
    // the library's own `start` with an interface, for which it has no option
    service.start = () => {
      const socket = (service.mdns = multicastDns({ interface: '127.0.0.1', bind: '0.0.0.0' }));
      socket.on('query', service._onMdnsQuery).on('response', service._onMdnsResponse);
      socket.on('warning', service._onMdnsWarning).on('error', service._onMdnsError);
      const query = () => socket.query({ questions: [{ name: service.serviceTag, type: 'PTR' }] });
      service._queryInterval = setInterval(query, MDNS_MS);
      query();
    };
    return service;
  };
}

function stayConnected(node, address) {
  let connection;
  let last = '';
  const dial = async () => {
    try {
      if (connection?.status !== 'open') connection = await node.dial(address);
      last = '';
    } catch (error) {
      if (error.message !== last) console.error(`${address} cannot be reached: ${error.message}`);
      last = error.message;
    }
    setTimeout(dial, REDIAL_MS);
  };
  dial();
}

async function startPeer(load, options) {
  await parseAddresses(load, options.listen, 'listen');
  const bootstrap = await parseAddresses(load, options.bootstrap, 'bootstrap');
  const { identify, identifyPush } = await load('@libp2p/identify');
  const relay = await load('@libp2p/circuit-relay-v2');
  const services = {
    identify: identify(),
    identifyPush: identifyPush(),
    ping: (await load('@libp2p/ping')).ping(),
    pubsub: (await load('@libp2p/gossipsub')).gossipsub({
      allowPublishToZeroTopicPeers: true,
      emitSelf: true,
      maxOutboundBufferSize: 64 * options.mostBytes
    })
  };
  if (options.relay) services.relay = relay.circuitRelayServer();
  if (options.dht !== 'off') {
    const kad = await load('@libp2p/kad-dht');
    services.dht = kad.kadDHT({ ...dhtOptions(options), peerInfoMapper: kad.passthroughMapper });
  }
  const { createLibp2p } = await load('libp2p');
  const node = await createLibp2p({
    start: false,
    privateKey: await parseKey(load, options.key),
    addresses: { listen: options.listen },
    transports: [
      (await load('@libp2p/tcp')).tcp(),
      (await load('@libp2p/websockets')).webSockets(),
      relay.circuitRelayTransport(),
      ...(await webRtcTransports(load, options))
    ],
    connectionEncrypters: [(await load('@libp2p/noise')).noise()],
    streamMuxers: [(await load('@libp2p/yamux')).yamux()],
    peerDiscovery: options.mdns ? [await discovery(load, options.listen)] : [],
    services
  });
  if (options.mdns)
    node.addEventListener('peer:discovery', ({ detail }) => node.dial(detail.id).catch(() => {}));
  try {
    await node.start();
  } catch (error) {
    const lines = error.message.split('\n').map(line => line.trim());
    const causes = lines.filter(line => line.startsWith('/')).join('; ') || lines[0];
    throw new Error(
      `The peer cannot listen (${causes}). Set the listen addresses to free local ports with /tcp, /tcp/…/ws or /udp/…/webrtc-direct.`,
      { cause: error }
    );
  }
  for (const address of bootstrap) stayConnected(node, address);
  return node;
}

module.exports = { startPeer };
