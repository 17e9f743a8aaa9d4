/** A modal dialog that traps the focus and closes on Escape or a click outside. */

import { useEffect, useRef, type JSX, type KeyboardEvent, type ReactNode } from 'react';
import { Icon } from '../icons.js';
import { focusedElement } from '../shadowDom.js';

const FOCUSABLE = 'button:not(:disabled), input, select, textarea, summary, [tabindex="0"]';

export function Dialog(props: {
  readonly title: string;
  readonly testId: string;
  readonly onClose: () => void;
  readonly children: ReactNode;
  readonly foot: ReactNode;
}): JSX.Element {
  const { title, testId, onClose, children, foot } = props;
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const before = focusedElement();
    box.current?.querySelector<HTMLElement>('[data-autofocus], textarea, select')?.focus();
    return () => {
      if (before instanceof HTMLElement && before.isConnected) before.focus();
    };
  }, []);
  const onKeyDown = (event: KeyboardEvent): void => {
    event.stopPropagation();
    if (event.key === 'Escape') onClose();
    else if (event.key === 'Tab') keepInside(event, box.current);
  };
  return (
    <div
      className="vgd-dialog-back"
      onPointerDown={event => {
        if (event.target === event.currentTarget) onClose();
      }}
    >
      <div
        ref={box}
        className="vgd-dialog"
        role="dialog"
        aria-modal="true"
        aria-label={title}
        data-testid={testId}
        onKeyDown={onKeyDown}
      >
        <div className="vgd-panel-head">
          <h2>{title}</h2>
          <button
            type="button"
            className="vgd-tool"
            aria-label="Close"
            data-testid={`${testId}-close`}
            onClick={onClose}
          >
            <Icon name="close" size={14} />
          </button>
        </div>
        <div className="vgd-dialog-body">{children}</div>
        <div className="vgd-form-foot">{foot}</div>
      </div>
    </div>
  );
}

function keepInside(event: KeyboardEvent, box: HTMLElement | null): void {
  const all = [...(box?.querySelectorAll<HTMLElement>(FOCUSABLE) ?? [])];
  const edge = event.shiftKey ? all[0] : all.at(-1);
  if (focusedElement() !== edge) return;
  event.preventDefault();
  (event.shiftKey ? all.at(-1) : all[0])?.focus();
}
