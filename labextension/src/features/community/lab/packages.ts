/** Forwards the palette manager's requests from a flow document to the server. */

import { textOf, type Json, type JsonObject } from '../../../model/entry.js';
import type { Api } from '../../../lab/api.js';

export const PACKAGES = 'packages.';

/** Requests that use POST; see `vgd_kernel/features/community/palette/questions.py`. */
const CHANGING = new Set(['add', 'add-editor', 'cancel', 'remove']);

export async function askPackages(api: Api, question: string, args: JsonObject): Promise<Json> {
  const name = question.slice(PACKAGES.length);
  const { space, ...rest } = args;
  const place: Record<string, string> = space === true ? { space: '1' } : {};
  if (CHANGING.has(name))
    return (await api.request('POST', ['packages', name], rest, place)) as Json;
  const query = Object.entries(rest).map(
    ([key, value]) => [key, [value].flat().map(textOf).join()] as const
  );
  const all = { ...Object.fromEntries(query), ...place };
  return (await api.request('GET', ['packages', name], undefined, all)) as Json;
}
