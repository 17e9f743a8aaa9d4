/** A hook that returns display names for context scopes. */

import { nodeLabel } from '../../model/labels.js';
import { useEditor, useSnapshot } from '../context.js';

export interface ScopeName {
  readonly kind: 'Global' | 'Flow' | 'Node';
  /** Empty for the global scope. */
  readonly name: string;
}

/** Names a scope: `global`, the id of a tab or subflow instance, or `NODE:TAB`. */
export function useScopes(): (scope: string) => ScopeName {
  const { store, palette } = useEditor();
  const { byId } = useSnapshot(store);
  return scope => {
    if (scope === 'global') return { kind: 'Global', name: '' };
    const [own = '', tab] = scope.split(':');
    const entry = byId.get(own);
    const name = entry ? nodeLabel(entry, palette.get(entry.type)) : scope;
    return { kind: tab === undefined ? 'Flow' : 'Node', name };
  };
}
