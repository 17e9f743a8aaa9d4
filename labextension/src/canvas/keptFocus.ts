/** Keys go on working when what had the focus is gone: a deleted node, a closed input. */

import { useEffect, useRef, type RefObject } from 'react';
import { flushSync } from 'react-dom';
import { focusedElement } from './shadowDom.js';

/** Moves the focus from a node to its editor, before the node goes; else the page would take it. */
export function releaseNode(isLeaving: (id: string) => boolean = () => true): void {
  const holder = focusedElement()?.closest<HTMLElement>('.react-flow__node');
  const id = holder?.dataset['id'];
  if (id === undefined || !isLeaving(id)) return;
  holder?.closest<HTMLElement>('.vgd-editor')?.focus({ preventScroll: true });
}

/** Closes an input by a key, and gives the focus to the editor: keys go on working there. */
export function leaveInput(input: HTMLElement, close: () => void): void {
  const editor = input.closest<HTMLElement>('.vgd-editor');
  flushSync(close); // the input is gone before it could lose the focus and finish once more
  editor?.focus({ preventScroll: true });
}

/** Gives the focus to the editor when the element of it that had the focus left the page. */
export function useKeptFocus(root: RefObject<HTMLElement>): void {
  const last = useRef<Element | null>(null);
  useEffect(() => {
    const ended = new AbortController();
    root.current?.addEventListener(
      'focusin',
      event => {
        last.current = event.target as Element;
      },
      { signal: ended.signal }
    );
    return () => {
      ended.abort();
    };
  }, [root]);
  // after every drawing: only then is it known what is gone
  useEffect(() => {
    if (last.current?.isConnected !== false || focusedElement() !== document.body) return;
    last.current = null;
    root.current?.focus({ preventScroll: true });
  });
}
