// Exposes sax, configured as in xml2js, to `vgd_kernel/nodes/parser/_xml.py`.
// The package's entry point also defines a stream, which needs Node.js's globals.
import { SAXParser } from '../../node_modules/sax/dist/esm/parser.js';

const ENDED = Symbol('ended');

/** Returns the events of a document up to the end of its root element, or its first error. */
globalThis.libraries.xml = text => {
  const events = [];
  let depth = 0;
  const parser = Object.assign(
    new SAXParser(true, { trim: false, normalize: false, xmlns: false }),
    {
      onerror(error) {
        events.push(['error', error.message, error.cause]);
        throw ENDED;
      },
      onopentag({ name, attributes }) {
        depth++;
        events.push(['open', name, attributes]);
      },
      onclosetag(name) {
        events.push(['close', name]);
        if (--depth === 0) throw ENDED;
      },
      ontext: characters => events.push(['text', characters]),
      oncdata: characters => events.push(['text', characters], ['cdata'])
    }
  );
  try {
    parser.write(text).close();
  } catch (error) {
    if (error !== ENDED) throw error;
  }
  return events;
};
