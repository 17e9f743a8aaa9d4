/** A host that does nothing; tests put in what they look at. */

import type { Host } from '../../labextension/src/canvas/host.js';

const nothing = (): void => undefined;

export function fakeHost(parts: Partial<Host> = {}): Host {
  return {
    title: '',
    keepKeys: false,
    capabilities: { run: false, stop: false, press: false, deploy: false },
    run: nothing,
    stop: nothing,
    press: nothing,
    send: nothing,
    runPart: nothing,
    deploy: nothing,
    extras: () => Promise.reject(new Error('there are no extras here')),
    ask: question =>
      question === 'editor.reach'
        ? Promise.resolve(null)
        : Promise.reject(new Error('nobody answers here')),
    ...parts
  };
}
