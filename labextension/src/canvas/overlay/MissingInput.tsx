/** Marks a node that lacks a wire which it needs. */

import { useCallback, useSyncExternalStore, type JSX } from 'react';
import { textOf, type Entry } from '../../model/entry.js';
import { senderField } from '../../model/joinInputs.js';
import type { NodeType } from '../../model/palette.js';
import { sendersOf } from '../../model/senders.js';
import { useLive, useServices } from '../context.js';

export function MissingInput(props: { entry: Entry; type: NodeType }): JSX.Element | null {
  const { entry, type } = props;
  const { live, store } = useServices();
  // whether other types can start a flow depends on settings, which only the kernel judges
  const isUnreachable = useLive(
    live,
    view => view.problemsOf(entry.id).some(({ code }) => code === 'unreachable'),
    `node:${entry.id}`
  );
  const field = senderField(type);
  const subscribe = useCallback((listener: () => void) => store.subscribe(listener), [store]);
  const text = useSyncExternalStore(subscribe, () => {
    if (!type.needsInput && !isUnreachable) return '';
    const { byId } = store.getSnapshot();
    const senders = sendersOf(byId).get(entry.id)?.size ?? 0;
    if (senders === 0) return 'No input';
    const second = textOf(entry[field]); // a node, or the topic of messages on the same wire
    return field && senders === 1 && (!second || byId.has(second)) ? 'Needs 2 inputs' : '';
  });
  return text ? (
    <span className="vgd-missing-input" data-testid={`no-input-${entry.id}`}>
      {text}
    </span>
  ) : null;
}
