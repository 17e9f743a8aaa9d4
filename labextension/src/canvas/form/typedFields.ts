/** Shares the unapplied fields of open forms with their nodes, which show them at once. */

import { useEffect, useSyncExternalStore } from 'react';
import { Emitter } from '../../model/emitter.js';
import type { FlowStore } from '../../model/flow.js';
import type { Draft } from './form.js';

const fieldsByFlow = new WeakMap<FlowStore, Map<string, Draft>>();
const changed = new Emitter();

/** Shares a form's changes until it closes. */
export function useSharedFields(store: FlowStore, id: string, changes: Draft): void {
  useEffect(() => {
    const fieldsByNode = fieldsByFlow.get(store) ?? new Map<string, Draft>();
    fieldsByFlow.set(store, fieldsByNode.set(id, changes));
    changed.emit();
    return () => {
      fieldsByNode.delete(id);
      changed.emit();
    };
  }, [store, id, changes]);
}

/** The changes in a node's open form, if it has one. */
export function useTypedFields(store: FlowStore, id: string): Draft | undefined {
  return useSyncExternalStore(changed.subscribe, () => fieldsByFlow.get(store)?.get(id));
}
