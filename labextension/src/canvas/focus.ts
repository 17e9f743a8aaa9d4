/** Returns the focus to the editor when the focused element is removed, so shortcuts still work. */

import { useEffect, useRef, type RefObject } from 'react';
import { flushSync } from 'react-dom';
import { focusedElement } from './shadowDom.js';

/** Moves the focus from a node to its editor before the node is removed. */
export function releaseNode(isLeaving: (id: string) => boolean = () => true): void {
  const holder = focusedElement()?.closest<HTMLElement>('.react-flow__node');
  const id = holder?.dataset['id'];
  if (id === undefined || !isLeaving(id)) return;
  holder?.closest<HTMLElement>('.vgd-editor')?.focus({ preventScroll: true });
}

/** Closes an input from the keyboard and focuses the editor. */
export function leaveInput(input: HTMLElement, close: () => void): void {
  const editor = input.closest<HTMLElement>('.vgd-editor');
  flushSync(close); // remove the input before its blur handler can submit again
  editor?.focus({ preventScroll: true });
}

/** Focuses the selected node after a form, so that Tab continues from it; otherwise the editor. */
export function focusAfter(element: Element, root: HTMLElement | null): void {
  const node = element.closest('.vgd-form') && root?.querySelector('.react-flow__node.selected');
  (node instanceof HTMLElement ? node : root)?.focus({ preventScroll: true });
}

/** Focuses the editor when its focused element has left the page. */
export function useFocusRecovery(root: RefObject<HTMLElement>): void {
  const last = useRef<Element | null>(null);
  useEffect(() => {
    const controller = new AbortController();
    root.current?.addEventListener(
      'focusin',
      event => {
        last.current = event.target as Element;
      },
      { signal: controller.signal }
    );
    return () => {
      controller.abort();
    };
  }, [root]);
  // runs after every render, when removed elements can be detected
  useEffect(() => {
    if (last.current?.isConnected !== false || focusedElement() !== document.body) return;
    const removed = last.current;
    last.current = null;
    focusAfter(removed, root.current);
  });
}
