// A minimal MessagePack writer and reader. Functions run on a bare Node.js, and libraries handle
// neither cycles nor values from another realm.
'use strict';

class Writer {
  bytes = Buffer.allocUnsafe(65536);
  at = 0;

  room(size) {
    if (this.at + size <= this.bytes.length) return;
    const larger = Buffer.allocUnsafe(2 * (this.at + size));
    this.bytes.copy(larger, 0, 0, this.at);
    this.bytes = larger;
  }

  byte(code) {
    this.room(9);
    this.bytes[this.at++] = code;
  }

  head(code, size) {
    this.byte(code);
    this.at = this.bytes.writeUInt32BE(size, this.at);
  }

  array(size) {
    if (size < 16) this.byte(0x90 | size);
    else this.head(0xdd, size);
  }

  map(size) {
    if (size < 16) this.byte(0x80 | size);
    else this.head(0xdf, size);
  }

  number(value) {
    if (!Number.isSafeInteger(value) || Object.is(value, -0)) {
      this.byte(0xcb);
      this.at = this.bytes.writeDoubleBE(value, this.at);
    } else if (value >= 0 && value < 128) this.byte(value);
    else if (value >= 0 && value < 2 ** 32) this.head(0xce, value);
    else {
      this.byte(0xd3);
      this.at = this.bytes.writeBigInt64BE(BigInt(value), this.at);
    }
  }

  text(value) {
    if (value.length < 32) {
      this.room(32);
      const { bytes, at } = this;
      let index = 0;
      for (let code; (code = value.charCodeAt(index)) < 128;) bytes[at + ++index] = code;
      if (index === value.length) {
        bytes[at] = 0xa0 | index;
        this.at += index + 1;
        return;
      }
    }
    const most = value.length < 4096 ? 3 * value.length : Buffer.byteLength(value);
    this.room(most + 9);
    const size = this.bytes.write(value, this.at + 5, most);
    this.head(0xdb, size);
    this.at += size;
  }

  raw(data) {
    this.room(data.length);
    this.bytes.set(data, this.at);
    this.at += data.length;
  }

  binary(data) {
    this.head(0xc6, data.length);
    this.raw(data);
  }

  extension(code, data = []) {
    this.head(0xc9, data.length);
    this.byte(code);
    this.raw(data);
  }
}

/** Return a copy whose `buffer` has only its own bytes, like one from `Buffer.alloc`. */
const unpooled = bytes => Buffer.from(new Uint8Array(bytes).buffer);

/** Reads scalar values; a subclass implements `array`, `map` and `extension`. */
class Reader {
  constructor(bytes) {
    this.bytes = bytes;
    this.at = 0;
  }

  skip(size) {
    return (this.at += size) - size;
  }

  unsigned(size) {
    return this.bytes.readUIntBE(this.skip(size), size);
  }

  slice(size) {
    return this.bytes.subarray(this.skip(size), this.at);
  }

  text(size) {
    return this.bytes.toString('utf8', this.skip(size), this.at);
  }

  /** The number of items of the array or map that comes next. */
  count() {
    const code = this.bytes[this.at++];
    return code < 0xa0 ? code & 15 : this.unsigned(code & 1 ? 4 : 2);
  }

  value() {
    const { bytes } = this;
    const code = bytes[this.at++];
    if (code < 0x80) return code;
    if (code < 0x90) return this.map(code & 15);
    if (code < 0xa0) return this.array(code & 15);
    if (code < 0xc0) return this.text(code & 31);
    if (code >= 0xe0) return code - 256;
    if (code < 0xc4) return code === 0xc0 ? null : code === 0xc3;
    if (code < 0xc7) return unpooled(this.slice(this.unsigned(1 << (code - 0xc4))));
    if (code === 0xca) return bytes.readFloatBE(this.skip(4));
    if (code === 0xcb) return bytes.readDoubleBE(this.skip(8));
    if (code === 0xcf) return Number(bytes.readBigUInt64BE(this.skip(8)));
    if (code === 0xd3) return Number(bytes.readBigInt64BE(this.skip(8)));
    if (code >= 0xcc && code < 0xcf) return this.unsigned(1 << (code - 0xcc));
    if (code >= 0xd0 && code < 0xd3) {
      const size = 1 << (code - 0xd0);
      return bytes.readIntBE(this.skip(size), size);
    }
    if (code >= 0xde) return this.map(this.unsigned(2 << (code - 0xde)));
    if (code >= 0xdc) return this.array(this.unsigned(2 << (code - 0xdc)));
    if (code >= 0xd9) return this.text(this.unsigned(1 << (code - 0xd9)));
    const size = code >= 0xd4 ? 1 << (code - 0xd4) : this.unsigned(1 << (code - 0xc7));
    return this.extension(bytes[this.at++], this.slice(size));
  }
}

module.exports = { Reader, Writer };
