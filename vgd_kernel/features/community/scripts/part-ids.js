// Derives distinct, reproducible IDs for the messages that a node makes from one input.
// The rules are those of ../../../engine/delivery/part_ids.py.
'use strict';
const { hash } = require('node:crypto');

const MAX_INPUTS = 100000;

/** Numbers the output of one node. */
class PartIds {
  #counts = new Map();
  #older = new Map();
  /** The ID that each sent object had, and the one that it got. */
  #sent = new WeakMap();

  /** Start the count for an input, also for a repeated one. */
  begin(hop) {
    hop.counts = this.#reset(hop.id);
    this.#sent.delete(hop.msg);
  }

  #reset(id) {
    if (this.#counts.size >= MAX_INPUTS) [this.#older, this.#counts] = [this.#counts, new Map()];
    return this.#counts.set(id, []).get(id);
  }

  /** Return the message with its ID. Only an object that is sent again becomes a copy. */
  numbered(msg, node, port, cause) {
    const earlier = this.#sent.get(msg);
    const id = earlier?.partId === msg._msgid ? earlier.id : msg._msgid;
    const counts =
      (cause?.id === id && cause.counts) ||
      (this.#counts.get(id) ?? this.#older.get(id) ?? this.#reset(id));
    const number = (counts[port] = (counts[port] ?? -1) + 1);
    const copyId = msg._copyId?.startsWith(`${id}/`) ? msg._copyId : id;
    const partId = number ? hash('sha256', [copyId, node, port, number].join()).slice(0, 16) : id;
    if (partId !== msg._msgid) {
      if (earlier?.counts === counts) return { ...msg, _msgid: partId };
      msg._msgid = partId;
    }
    this.#sent.set(msg, { id, partId, counts });
    return msg;
  }
}

module.exports = PartIds;
