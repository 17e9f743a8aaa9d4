/** The end of a toolbar that is too narrow: a menu of the buttons that have no room. */

import { useRef, useState, type JSX } from 'react';
import { isOffered } from '../commands/command.js';
import { commandOf } from '../commands/index.js';
import type { MenuSection } from '../commands/menus.js';
import { useEditor } from '../context.js';
import { MenuPanel } from '../menu/MenuPanel.js';
import { ToolButton } from '../ToolButton.js';

interface MoreMenuProps {
  /** Ids of commands; a line between the sets. */
  readonly sets: readonly (readonly string[])[];
  /** Something new stands behind one of them. */
  readonly news: boolean;
}

export function MoreMenu({ sets, news }: MoreMenuProps): JSX.Element {
  const { scope } = useEditor();
  const box = useRef<HTMLSpanElement>(null);
  const [open, setOpen] = useState(false);
  const now = scope();
  const sections = sets
    .map((ids): MenuSection => ids.map(commandOf).filter(command => isOffered(command, now)))
    .filter(section => section.length > 0);
  const leave = (): void => {
    setOpen(false);
    box.current?.querySelector('button')?.focus();
  };
  return (
    <span
      ref={box}
      className="vgd-more-tools"
      onKeyDown={event => {
        if (open) event.stopPropagation(); // the arrow keys are the menu's, not the toolbar's
      }}
      onBlur={event => {
        if (!event.currentTarget.contains(event.relatedTarget)) setOpen(false);
      }}
    >
      <ToolButton
        name="more"
        icon="more"
        label="More"
        expanded={open}
        news={news}
        onClick={() => {
          setOpen(!open);
        }}
      />
      {open ? (
        <MenuPanel
          label="More"
          sections={sections}
          scope={now}
          testId="more-menu"
          spot={() => {
            const { left = 0, bottom = 0 } = box.current?.getBoundingClientRect() ?? {};
            return { left, top: bottom + 2 };
          }}
          onLeave={leave}
          onChoose={command => {
            leave();
            command.run(scope());
          }}
        />
      ) : null}
    </span>
  );
}
