// sucrase, for `vgd_kernel/nodes/function/_javascript/typescript.py`. It keeps every line where it was.

// Its source maps ask for a TextDecoder when they are loaded, and do without one.
globalThis['__parts'] ??= { util: {} };
const { transform } = require('sucrase');

globalThis.libraries.typescript = source =>
  transform(source, { transforms: ['typescript'], disableESTransforms: true }).code;
