// A js-libp2p program that knows nothing of flows. Arguments: the folder of its packages, then the
// addresses of another peer. It asks that peer over each address, stays connected to it, and prints
// what happens as a JSON object for each line. It ends with its standard input.
import { pathToFileURL } from 'node:url';

const [folder, ...addresses] = process.argv.slice(2);
const load = (await import(pathToFileURL(`${folder}/load.mjs`))).default;
const names = ['tcp', 'websockets', 'webrtc', 'noise', 'yamux', 'identify', 'ping', 'gossipsub'];
const packages = ['libp2p', '@multiformats/multiaddr', '@libp2p/kad-dht', '@libp2p/utils'];
const all = [...packages, ...names.map(name => `@libp2p/${name}`)];
const lib = Object.assign({}, ...(await Promise.all(all.map(load))));
const say = line => console.log(JSON.stringify(line));
process.stdin.on('end', () => process.exit()).resume();

const make = (listen, services) =>
  lib.createLibp2p({
    addresses: { listen },
    transports: [
      lib.tcp(),
      lib.webSockets(),
      lib.webRTCDirect({ rtcConfiguration: { iceServers: [] } })
    ],
    connectionEncrypters: [lib.noise()],
    streamMuxers: [lib.yamux()],
    services
  });

async function request(node, address, data) {
  const stream = await node.dialProtocol(lib.multiaddr(address), '/double/1.0.0');
  stream.send(data);
  const [chunks] = await Promise.all([Array.fromAsync(stream), stream.close()]);
  return Buffer.concat(chunks.map(chunk => chunk.subarray())).toString();
}

for (const address of addresses) {
  const visitor = await make([], {});
  say({ address, answer: await request(visitor, address, Buffer.from('21')) });
  await visitor.stop();
}

const node = await make(['/ip4/127.0.0.1/tcp/0'], {
  identify: lib.identify(),
  ping: lib.ping(),
  pubsub: lib.gossipsub(),
  dht: lib.kadDHT({
    clientMode: false,
    peerInfoMapper: lib.passthroughMapper,
    validators: { vgd: async () => {} },
    selectors: { vgd: () => 0 }
  })
});
await node.handle('/echo/1.0.0', async stream => {
  const framed = lib.lpStream(stream);
  try {
    for (;;) await framed.write(await framed.read());
  } catch (error) {
    stream.abort(error);
  }
});
const { pubsub } = node.services;
pubsub.addEventListener('message', ({ detail }) => pubsub.publish('answers', detail.data));
pubsub.subscribe('questions');
const subscribed = Promise.withResolvers();
pubsub.addEventListener('subscription-change', subscribed.resolve);
await node.dial(lib.multiaddr(addresses[0]));
await subscribed.promise;
await request(node, addresses[0], Buffer.alloc(2 ** 20 + 1)).catch(() => {});
const { CID } = await load('multiformats/cid');
const hello = CID.parse('bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq');
await node.contentRouting.provide(hello);
await node.contentRouting.put(Buffer.from('/vgd/plain'), Buffer.from('{"celsius": 21.5}'));
say({ id: String(node.peerId) });
