/** A button with an icon, for toolbars. */

import type { JSX } from 'react';
import { Icon } from './icons.js';

interface ButtonProps {
  readonly icon: string;
  readonly label: string;
  readonly name: string;
  readonly text?: string;
  readonly pressed?: boolean;
  /** A narrow toolbar still shows it. */
  readonly essential?: boolean;
  readonly disabled?: boolean;
  readonly tone?: 'accent' | 'danger';
  /** Shows a dot for unseen content. */
  readonly news?: boolean;
  readonly onClick: () => void;
}

export function ToolButton(props: ButtonProps): JSX.Element {
  return (
    <button
      type="button"
      className={`vgd-tool${props.tone ? ` vgd-tool-${props.tone}` : ''}`}
      title={props.label}
      aria-label={props.label}
      aria-pressed={props.pressed}
      data-essential={props.essential}
      disabled={props.disabled}
      data-testid={`tool-${props.name}`}
      onClick={props.onClick}
    >
      <Icon name={props.icon} />
      {props.news ? <i className="vgd-news" /> : null}
      {props.text ? <span>{props.text}</span> : null}
    </button>
  );
}
