// Node.js's `assert`, `events`, `path` and `stream`, for function nodes on a machine without it.
import assert from 'assert';
import events from 'events';
import path from 'path-unified';
import stream from 'readable-stream';

const { modules, lacking } = globalThis.__parts;

stream.Stream.setDefaultHighWaterMark(false, 65536); // since Node.js 22
lacking(path, 'path', 'matchesGlob');
lacking(events, 'events', 'addAbortListener getEventListeners on setMaxListeners');
Object.assign(modules, {
  assert,
  'assert/strict': assert.strict,
  events,
  path,
  'path/posix': path,
  'path/win32': path.win32,
  stream: stream.Stream,
  'stream/promises': stream.Stream.promises
});
