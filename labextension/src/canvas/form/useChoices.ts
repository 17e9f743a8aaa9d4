/** A hook that fetches a field's options from the service behind a node. */

import { textOf, type Json, type JsonObject } from '../../model/entry.js';
import { withoutPrefix } from '../../model/palette.js';
import { useEditor } from '../context.js';
import { useForm } from './form.js';

type Draft = Readonly<Record<string, Json | undefined>>;

/** Returns a function that fetches a field's options for the current draft. */
export function useChoices(): (field: string, draft: Draft) => Promise<string[]> {
  const { host, store } = useEditor();
  const { entry, secrets } = useForm();
  return async (field, draft) => {
    const { byId, entries } = store.getSnapshot();
    const named = new Set(Object.values(draft).map(textOf));
    // requests for a sandboxed flow are sandboxed too
    for (const each of entries) if (withoutPrefix(each.type) === 'sandbox') named.add(each.id);
    const configs = [...named].flatMap(each => {
      const other = byId.get(each);
      return other && each !== entry.id && each !== entry['z'] && each !== entry['g']
        ? [other]
        : [];
    });
    const answer = await host.ask('editor.choices', {
      entry: { ...entry, ...draft } as JsonObject,
      field,
      configs,
      secrets: Object.fromEntries(secrets)
    });
    return Array.isArray(answer) ? answer.map(textOf) : [];
  };
}
