/** Asking the service behind a node what it offers for a field of the form. */

import { textOf, type Json, type JsonObject } from '../../model/entry.js';
import { withoutPrefix } from '../../model/palette.js';
import { useEditor } from '../context.js';
import { useForm } from './form.js';

type Draft = Readonly<Record<string, Json | undefined>>;

/** Returns what asks the service behind the node for a field, with the form as it is now. */
export function useChoices(): (field: string, draft: Draft) => Promise<string[]> {
  const { host, store } = useEditor();
  const { entry, secrets } = useForm();
  return async (field, draft) => {
    const { byId, entries } = store.getSnapshot();
    const named = new Set(Object.values(draft).map(textOf));
    // what is asked for a confined flow is confined too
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
