// Exposes acorn to `vgd_kernel/toolkit/js/context_writes.py`, which reads its ESTree syntax tree.
import { parse } from 'acorn';

const withoutBigInts = (_, value) => (typeof value === 'bigint' ? Number(value) : value);

globalThis.libraries.syntax = body => {
  const tree = parse(body, {
    ecmaVersion: 'latest',
    allowAwaitOutsideFunction: true,
    allowReturnOutsideFunction: true
  });
  return JSON.parse(JSON.stringify(tree, withoutBigInts));
};
