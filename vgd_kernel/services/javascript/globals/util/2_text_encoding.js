// TextEncoder and TextDecoder. Python decodes encodings other than UTF-8, UTF-16 and Latin-1.

class TextEncoder {
  get encoding() {
    return 'utf-8';
  }
  encode(text = '') {
    return new Uint8Array(utf8(String(text)));
  }
  encodeInto(text, target) {
    const all = utf8(text);
    let written = Math.min(all.length, target.length);
    while (written < all.length && (all[written] & 0xc0) === 0x80) written--;
    target.set(all.subarray(0, written));
    const read = written < all.length ? Buffer.from(all.subarray(0, written)).toString() : text;
    return { read: read.length, written };
  }
}
const SPELLED = {
  'utf-8': 'utf8',
  utf8: 'utf8',
  'utf-16le': 'utf16le',
  'utf-16': 'utf16le',
  latin1: 'latin1',
  'iso-8859-1': 'latin1',
  'windows-1252': 'latin1',
  ascii: 'latin1'
};
const NAMES = { utf8: 'utf-8', utf16le: 'utf-16le', latin1: 'windows-1252' };
class TextDecoder {
  #codec;
  #rest = new Uint8Array();
  #begun = false;
  constructor(label = 'utf-8', options = {}) {
    const asked = String(label).trim().toLowerCase();
    this.#codec = SPELLED[asked] ?? parts.ask('encoding', asked);
    if (!this.#codec)
      throw fault(
        RangeError,
        'ERR_ENCODING_NOT_SUPPORTED',
        'The "' + label + '" encoding is not supported'
      );
    Object.assign(this, {
      encoding: NAMES[this.#codec] ?? this.#codec,
      fatal: Boolean(options.fatal),
      ignoreBOM: Boolean(options.ignoreBOM)
    });
  }
  decode(data = new Uint8Array(), { stream = false } = {}) {
    const chunk = isArrayBuffer(data)
      ? Buffer.from(data)
      : Buffer.from(data.buffer, data.byteOffset, data.byteLength);
    const bytes = this.#rest.length ? Buffer.concat([this.#rest, chunk]) : chunk;
    const [text, rest] = this.#read(bytes, stream);
    this.#rest = rest;
    const marked = !this.#begun && !this.ignoreBOM && text[0] === '\ufeff';
    this.#begun = stream && (this.#begun || text !== '');
    return marked ? text.slice(1) : text;
  }
  #read(bytes, stream) {
    const codec = this.#codec;
    let text = null,
      end = bytes.length;
    if (codec === 'utf8' || codec === 'utf16le') {
      if (stream) end = wholeLength(bytes, codec);
      const part = bytes.subarray(0, end);
      text = part.toString(codec).toWellFormed();
      const wrong = this.fatal && text.includes('\ufffd') && !Buffer.from(text, codec).equals(part);
      if (wrong) text = null;
    } else if (codec === 'latin1' && !bytes.some(byte => byte > 127 && byte < 160))
      text = bytes.toString(codec);
    else [text, end] = parts.ask('decode', this.encoding, bytes, this.fatal, !stream);
    if (text === null)
      throw fault(
        TypeError,
        'ERR_ENCODING_INVALID_ENCODED_DATA',
        'The encoded data was not valid for encoding ' + this.encoding
      );
    return [text, new Uint8Array(bytes.subarray(end))];
  }
}
