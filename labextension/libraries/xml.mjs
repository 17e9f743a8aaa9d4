// Exposes sax, configured as in xml2js, to `vgd_kernel/nodes/parser/_xml.py`.
// The package's entry point also defines a stream, which needs Node.js's globals.
import { SAXParser } from '../../node_modules/sax/dist/esm/parser.js';

const ROOT_CLOSED = Symbol('root closed');

/** Returns the events of a document up to the end of its root element; throws its first error. */
globalThis.libraries.xml = text => {
  const events = [];
  let depth = 0;
  const parser = Object.assign(
    new SAXParser(true, { trim: false, normalize: false, xmlns: false }),
    {
      onerror(error) {
        throw error;
      },
      onopentag({ name, attributes }) {
        depth++;
        events.push(['open', name, attributes]);
      },
      onclosetag(name) {
        events.push(['close', name]);
        if (--depth === 0) throw ROOT_CLOSED;
      },
      ontext: characters => events.push(['text', characters]),
      oncdata: characters => events.push(['text', characters], ['cdata'])
    }
  );
  try {
    parser.write(text).close();
  } catch (error) {
    if (error !== ROOT_CLOSED) throw error;
  }
  return events;
};
