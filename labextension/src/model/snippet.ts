/**
 * Encodes a flow as one line: `vgd1:` and the base64url of the deflated JSON. Mirrors
 * `vgd_kernel/toolkit/convert/snippet.py`.
 */

import type { Entry } from './entry.js';
import { FlowSyntaxError, parseEntries } from './parse.js';

export const PREFIX = 'vgd1:';

/** Globals that browsers and Node.js have but the ECMAScript library does not declare. */
interface Streams {
  readonly Response: new (body: unknown) => {
    readonly body: { pipeThrough(through: object): unknown };
    arrayBuffer(): Promise<ArrayBuffer>;
    text(): Promise<string>;
  };
  readonly CompressionStream: new (format: 'deflate-raw') => object;
  readonly DecompressionStream: new (format: 'deflate-raw') => object;
  readonly btoa: (text: string) => string;
  readonly atob: (text: string) => string;
}

const { Response, CompressionStream, DecompressionStream, btoa, atob } =
  globalThis as unknown as Streams;

export async function toSnippet(entries: readonly Entry[]): Promise<string> {
  const { body } = new Response(JSON.stringify(entries));
  const packing = body.pipeThrough(new CompressionStream('deflate-raw'));
  const bytes = new Uint8Array(await new Response(packing).arrayBuffer());
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  const packed = btoa(text).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  return PREFIX + packed;
}

export function isSnippet(text: string): boolean {
  return text.trimStart().startsWith(PREFIX);
}

/** The entries of a snippet; white space in it (a mail's line ends) does not count. */
export async function fromSnippet(text: string): Promise<Entry[]> {
  const packed = text.replaceAll(/\s+/g, '').slice(PREFIX.length);
  let json: string;
  try {
    const data = atob(packed.replaceAll('-', '+').replaceAll('_', '/'));
    const bytes = Uint8Array.from(data, character => character.charCodeAt(0));
    const { body } = new Response(bytes);
    const unpacking = body.pipeThrough(new DecompressionStream('deflate-raw'));
    json = await new Response(unpacking).text();
  } catch {
    throw new FlowSyntaxError(
      'The snippet is incomplete or corrupted. Copy the entire snippet again.'
    );
  }
  return parseEntries(json);
}
