/** Returns the focus to the editor when the focused element is removed, so shortcuts still work. */

import { useEffect, useRef, type DOMAttributes, type FocusEvent, type RefObject } from 'react';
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

/**
 * Refocuses the editor when its focused element is removed or disabled, also in the host's table
 * panel. Returns the handlers for its root.
 */
export function useFocusRecovery(root: RefObject<HTMLElement>): DOMAttributes<Element> {
  const observer = useRef<MutationObserver>();
  useEffect(() => () => observer.current?.disconnect(), []);
  const onFocus = ({ target }: FocusEvent): void => {
    observer.current?.disconnect();
    const editor = target.closest('.vgd-editor');
    if (!editor || target === root.current) return;
    // in a table, arrows and Delete must not begin to act on the selected node
    const isInData = target.closest('.vgd-data') !== null;
    const recover = (): void => {
      const focused = focusedElement();
      const isUsable = target.isConnected && !target.matches(':disabled');
      if (isUsable && focused === target) return;
      own.disconnect();
      if (isUsable || (focused !== document.body && focused !== target)) return;
      const data = isInData && editor.isConnected && editor.querySelector('.vgd-data');
      if (data instanceof HTMLElement) data.focus({ preventScroll: true });
      else focusAfter(target, root.current);
    };
    // a form's observer comes first, since it may refocus a field
    const own = new MutationObserver(() => {
      queueMicrotask(recover);
    });
    const changes = { childList: true, subtree: true, attributeFilter: ['disabled'] };
    own.observe(editor.parentNode ?? editor, changes);
    observer.current = own;
  };
  // a menu that closes as the focus moves on must not take it back
  const onBlur = ({ relatedTarget }: FocusEvent): void => {
    if (relatedTarget) observer.current?.disconnect();
  };
  return { onFocus, onBlur };
}
