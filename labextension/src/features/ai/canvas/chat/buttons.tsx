/** Icon buttons for the chat, which is also used without a canvas. */

import { useState, type JSX } from 'react';
import { Icon } from '../../../../canvas/icons.js';

export function IconButton(props: {
  readonly name: string;
  readonly icon: string;
  readonly label: string;
  readonly pressed?: boolean;
  readonly disabled?: boolean;
  readonly onClick: () => void;
}): JSX.Element {
  return (
    <button
      type="button"
      className="vgd-chat-tool"
      title={props.label}
      aria-label={props.label}
      aria-pressed={props.pressed}
      disabled={props.disabled}
      data-testid={`chat-${props.name}`}
      onClick={props.onClick}
    >
      <Icon name={props.icon} size={15} />
    </button>
  );
}

/** Renders nothing without HTTPS, where browsers have no clipboard API. */
export function CopyButton({ text, label }: { text: string; label: string }): JSX.Element | null {
  const [isCopied, setCopied] = useState(false);
  if (!('clipboard' in navigator)) return null;
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(text);
    setCopied(true);
    setTimeout(setCopied, 1500, false);
  };
  return (
    <IconButton
      name="copy"
      icon={isCopied ? 'check' : 'copy'}
      label={isCopied ? 'Copied' : label}
      onClick={() => void copy()}
    />
  );
}
