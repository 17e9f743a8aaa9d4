// Gives the packages the isolate's own `buffer`, `process`, `string_decoder` and `util`.
const { modules, util } = globalThis.__parts;

module.exports = { ...modules.buffer, ...modules.string_decoder, ...__parts.process, ...util };
for (const name of ['inspect', 'format'])
  module.exports[name] = Object.assign((...args) => util[name](...args), util[name]); // loaded later
