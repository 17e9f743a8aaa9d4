// Gives the packages the isolate's own `buffer`, `process`, `string_decoder` and `util`,
// and argument checks that throw Node.js's errors.
const { modules, mustBe, util } = globalThis.__parts;

module.exports = { ...modules.buffer, ...modules.string_decoder, ...__parts.process, ...util };
module.exports.validateString = (value, name) => {
  if (typeof value !== 'string') throw mustBe(name, 'of type string', value);
};
module.exports.validateObject = (value, name) => {
  if (typeof value !== 'object' || !value) throw mustBe(name, 'of type object', value);
};
for (const name of ['inspect', 'format'])
  module.exports[name] = Object.assign((...args) => util[name](...args), util[name]); // loaded later
