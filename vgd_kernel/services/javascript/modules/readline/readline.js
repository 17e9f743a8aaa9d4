// The readline module: reads a stream line by line.

const { events: EventEmitter, string_decoder } = globalThis.__parts.modules;

class Interface extends EventEmitter {
  #rest = '';
  #lines = [];
  #waiting = null;
  #input;
  closed = false;
  constructor({ input }) {
    super();
    this.#input = input;
    const decoder = new string_decoder.StringDecoder('utf8');
    input.on('data', bytes => {
      const lines = (this.#rest + (typeof bytes === 'string' ? bytes : decoder.write(bytes))).split(
        /\r?\n/
      );
      this.#rest = lines.pop();
      for (const line of lines) this.#emitLine(line);
    });
    input.on('end', () => {
      if (this.#rest) this.#emitLine(this.#rest);
      this.close();
    });
  }
  #emitLine(line) {
    this.emit('line', line);
    this.#lines.push(line);
    this.#waiting?.();
  }
  close() {
    if (!this.closed) {
      this.closed = true;
      this.emit('close');
      this.#waiting?.();
    }
  }
  pause() {
    this.#input.pause();
    return this;
  }
  resume() {
    this.#input.resume();
    return this;
  }
  async *[Symbol.asyncIterator]() {
    while (true) {
      if (this.#lines.length) yield this.#lines.shift();
      else if (this.closed) return;
      else
        await new Promise(good => {
          this.#waiting = good;
        });
    }
  }
}
return {
  readline: {
    Interface,
    createInterface: options => new Interface(options.input ? options : { input: options })
  }
};
