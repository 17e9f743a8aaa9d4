/**
 * A roving tabindex for toolbars: one Tab stop, with arrow keys, Home and End between buttons.
 * Follows the WAI-ARIA Authoring Practices, "Toolbar Pattern".
 */

import { useEffect, useRef, type KeyboardEvent, type RefObject } from 'react';

export interface Roving {
  readonly ref: RefObject<HTMLDivElement>;
  readonly onKeyDown: (event: KeyboardEvent) => void;
}

function buttonsOf(toolbar: HTMLElement | null): HTMLElement[] {
  return [...(toolbar?.querySelectorAll<HTMLElement>('button, [role="button"]') ?? [])];
}

const isUsable = (button: HTMLElement): boolean =>
  !button.matches(':disabled') && getComputedStyle(button).display !== 'none';

/** Sets the Tab stop to the preferred button, the previous stop or the first enabled one. */
function setTabStop(toolbar: HTMLElement | null, preferred?: Element | null): void {
  const buttons = buttonsOf(toolbar);
  const stop =
    buttons.find(button => button === preferred && isUsable(button)) ??
    buttons.find(button => button.getAttribute('tabindex') === '0' && isUsable(button)) ??
    buttons.find(isUsable);
  for (const button of buttons) {
    const index = button === stop ? '0' : '-1';
    if (button.getAttribute('tabindex') !== index) button.setAttribute('tabindex', index);
  }
}

/** @param columns The number of buttons per row in a grid, which enables Up and Down. */
export function useRovingFocus(columns = 0): Roving {
  const ref = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const toolbar = ref.current;
    if (!toolbar) return undefined;
    setTabStop(toolbar);
    // buttons can be added, removed or disabled without the toolbar re-rendering
    const observer = new MutationObserver(() => {
      setTabStop(toolbar);
    });
    observer.observe(toolbar, { subtree: true, childList: true, attributeFilter: ['disabled'] });
    const controller = new AbortController();
    toolbar.addEventListener(
      'focusin',
      event => {
        setTabStop(toolbar, event.target as Element);
      },
      { signal: controller.signal }
    );
    return () => {
      observer.disconnect();
      controller.abort();
    };
  }, []);
  return {
    ref,
    onKeyDown: event => {
      const buttons = buttonsOf(ref.current).filter(isUsable);
      const at = buttons.indexOf(event.target as HTMLElement);
      const to: Readonly<Record<string, number>> = {
        ArrowRight: (at + 1) % buttons.length,
        ArrowLeft: (at - 1 + buttons.length) % buttons.length,
        ...(columns > 0 ? { ArrowDown: at + columns, ArrowUp: at - columns } : {}),
        Home: 0,
        End: buttons.length - 1
      };
      const next = at < 0 || event.altKey || event.ctrlKey ? undefined : to[event.key];
      if (next === undefined) return;
      buttons[next]?.focus();
      event.preventDefault();
      event.stopPropagation();
    }
  };
}
