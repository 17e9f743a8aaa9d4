// Splits a stream into messages. The framings are `whole`, `length` (an unsigned varint prefix, as
// in libp2p's own protocols), `lines` and `none`.
'use strict';

const NEWLINE = 10;
/** A varint of this length can exceed any size limit. */
const MAX_VARINT_BYTES = 5;

function frame(framing, data) {
  if (framing === 'lines') return Buffer.concat([data, Buffer.of(NEWLINE)]);
  if (framing !== 'length') return data;
  const head = [];
  let rest = data.length;
  for (; rest >= 128; rest >>>= 7) head.push((rest & 127) | 128);
  return Buffer.concat([Buffer.of(...head, rest), data]);
}

/** The first message's start and end, and the next one's start; null if more data is needed. */
function bounds(framing, bytes) {
  if (framing === 'lines') {
    const end = bytes.indexOf(NEWLINE);
    return end < 0 ? null : [0, end, end + 1];
  }
  let size = 0;
  for (let at = 0; at < bytes.length; at++) {
    size += (bytes[at] & 127) * 2 ** (7 * at);
    if (bytes[at] < 128) return [at + 1, at + 1 + size, at + 1 + size];
    if (at + 1 === MAX_VARINT_BYTES) return [0, Infinity, Infinity];
  }
  return null;
}

/** Yield the messages of a stream; throws if one is too long or truncated. */
async function* messages(stream, framing, mostBytes) {
  const tooLong = () =>
    new Error(
      `A message exceeds the limit of ${mostBytes} bytes. Check that both sides use the same framing.`
    );
  let bytes = Buffer.alloc(0);
  for await (const chunk of stream) {
    bytes = Buffer.concat([bytes, chunk.subarray()]);
    if (framing === 'none') {
      yield bytes;
      bytes = Buffer.alloc(0);
    }
    for (let next; framing !== 'whole' && bytes.length && (next = bounds(framing, bytes));) {
      const [start, end, after] = next;
      if (end - start > mostBytes) throw tooLong();
      if (after > bytes.length) break;
      yield bytes.subarray(start, end);
      bytes = bytes.subarray(after);
    }
    if (bytes.length > mostBytes + (framing === 'length' ? MAX_VARINT_BYTES : 0)) throw tooLong();
  }
  if (framing === 'length' && bytes.length)
    throw new Error('The stream ended in the middle of a message.');
  if (framing === 'whole' || bytes.length) yield bytes;
}

module.exports = { frame, messages };
