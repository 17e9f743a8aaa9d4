// Exposes sucrase to `vgd_kernel/nodes/function/_javascript/code.py`. It preserves lines.

// Its source map code looks for a TextDecoder on load, but works without one.
globalThis['__parts'] ??= { util: {} };
const { transform } = require('sucrase');

globalThis.libraries.typescript = source =>
  transform(source, { transforms: ['typescript'], disableESTransforms: true }).code;
