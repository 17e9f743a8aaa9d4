// Manages a peer's inbound and outbound direct streams.
'use strict';
const { randomUUID } = require('node:crypto');
const { once } = require('node:events');
const border = require('../../../services/nodejs/scripts/border');
const { frame, messages } = require('./framing');

/** How long a flow may reply after the other side has finished sending. */
const REPLY_MS = 60000;
/** The limit of concurrent streams per protocol, connection and direction. */
const MAX_STREAMS = 256;

const shown = text => JSON.stringify(text.slice(0, 200));

async function write(stream, bytes, signal) {
  if (!bytes.length || stream.send(bytes) || !stream.writableNeedsDrain) return;
  const over = new AbortController();
  const options = { signal: AbortSignal.any([signal, over.signal]) };
  try {
    await Promise.race([once(stream, 'drain', options), once(stream, 'close', options)]);
  } finally {
    over.abort();
  }
  if (stream.status === 'reset' || stream.status === 'aborted')
    throw new Error('The stream closed before everything was sent.');
}

class Streams {
  /** The nodes' routes by number: `protocol` and `framing`, or `name`. */
  #routes = new Map();
  /** By id: `stream`, `framing`, `route`. */
  #open = new Map();
  /** Promises of the streams that stay open, by route, target and protocol. */
  #dialled = new Map();

  static async open(load, node, mostBytes) {
    const { multiaddr } = await load('@multiformats/multiaddr');
    const { peerIdFromString } = await load('@libp2p/peer-id');
    const parse = text => (text.startsWith('/') ? multiaddr(text) : peerIdFromString(text));
    return Object.assign(new Streams(), { node, mostBytes, parse });
  }

  async route(number, what) {
    const route = { ...what, number, isHeld: false };
    if (what.protocol) {
      if (this.node.getProtocols().includes(what.protocol))
        throw new Error(
          `Another node already serves the protocol ${what.protocol}. Give this one another protocol.`
        );
      await this.node.handle(
        what.protocol,
        (stream, { remotePeer }) => void this.#read(route, stream, what.framing, remotePeer),
        {
          maxInboundStreams: MAX_STREAMS,
          maxOutboundStreams: MAX_STREAMS,
          runOnLimitedConnection: true
        }
      );
    }
    this.#routes.set(number, route);
  }

  async unroute(number) {
    const route = this.#routes.get(number);
    this.#routes.delete(number);
    for (const each of this.#open.values())
      if (each.route === route) each.stream.abort(new Error('the node was stopped'));
    if (route?.protocol) await this.node.unhandle(route.protocol);
  }

  hold(number, isHeld) {
    const route = this.#routes.get(number);
    if (route) route.isHeld = isHeld;
    for (const { stream, route: own } of this.#open.values())
      if (own === route && ['readable', 'paused'].includes(stream.readStatus))
        stream[isHeld ? 'pause' : 'resume']();
  }

  /** Write to an outbound stream; with `whole` framing, return the response. */
  async send({ name, target, protocol, framing, data }, signal) {
    if (framing === 'whole') {
      const { stream, peer } = await this.#dial(target, protocol, signal);
      const giveUp = () => stream.abort(signal.reason);
      signal.addEventListener('abort', giveUp);
      try {
        const [answer] = await Promise.all([
          Array.fromAsync(messages(stream, framing, this.mostBytes)),
          write(stream, data, signal).then(() => stream.close({ signal }))
        ]);
        return { peer, data: answer[0] };
      } catch (error) {
        stream.abort(error);
        throw error;
      } finally {
        signal.removeEventListener('abort', giveUp);
      }
    }
    const key = JSON.stringify([name, target, protocol]);
    if (!this.#dialled.has(key)) {
      const route = [...this.#routes.values()].find(each => each.name === name);
      const opening = this.#dial(target, protocol, signal);
      this.#dialled.set(key, opening);
      const forget = () => this.#dialled.delete(key);
      opening
        .then(({ stream, peer }) => this.#read(route, stream, framing, peer))
        .then(forget, forget);
    }
    await write((await this.#dialled.get(key)).stream, frame(framing, data), signal);
  }

  /** Write to the stream that a message arrived on. */
  async reply({ id, data, ends }, signal) {
    const { stream, framing } = this.#open.get(id) ?? {};
    if (stream?.writeStatus !== 'writable')
      throw new Error(
        `The stream of this message is closed. Reply while it is open, and at most ${REPLY_MS / 1000} s after the other peer has finished sending.`
      );
    if (data) await write(stream, frame(framing, data), signal);
    if (ends || framing === 'whole') await stream.close({ signal });
  }

  async #dial(target, protocol, signal) {
    let address;
    try {
      address = this.parse(target);
    } catch {
      throw new Error(
        `Invalid target ${shown(target)}. Use a peer ID or a multiaddress such as /ip4/192.168.1.7/tcp/4001.`
      );
    }
    try {
      const connection = await this.node.dial(address, { signal });
      const options = { signal, runOnLimitedConnection: true, maxOutboundStreams: MAX_STREAMS };
      const stream = await connection.newStream(protocol, options);
      return { stream, peer: String(connection.remotePeer) };
    } catch (error) {
      throw new Error(
        `Cannot open a stream for ${protocol} to ${target} (${error.message}). Check that the peer is reachable and serves this protocol.`,
        { cause: error }
      );
    }
  }

  async #read(route, stream, framing, peer) {
    const id = randomUUID();
    let timer;
    this.#open.set(id, { stream, framing, route });
    stream.addEventListener('close', () => {
      this.#open.delete(id);
      clearTimeout(timer);
    });
    try {
      if (route.isHeld) stream.pause();
      for await (const data of messages(stream, framing, this.mostBytes))
        border.notify('arrival', route.number, String(peer), data, id);
      if (stream.status === 'open')
        timer = setTimeout(() => stream.close().catch(error => stream.abort(error)), REPLY_MS);
      else this.#open.delete(id);
    } catch (error) {
      this.#open.delete(id);
      stream.abort(error);
      border.notify('refusal', route.number, `a stream with ${peer} was closed: ${error.message}`);
    }
  }
}

module.exports = { Streams };
