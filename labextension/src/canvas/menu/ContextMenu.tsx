/** The context menu, with the commands for the clicked target. */

import type { JSX } from 'react';
import { menuOf } from '../commands/index.js';
import { useEditor } from '../context.js';
import type { Menu } from '../ui.js';
import { MenuPanel } from './MenuPanel.js';

export function ContextMenu({ menu }: { menu: Menu }): JSX.Element | null {
  const { ui, scope } = useEditor();
  const now = scope();
  const sections = menuOf(menu.place, now);
  const close = (): void => {
    now.root?.focus({ preventScroll: true });
    ui.set({ menu: null });
  };
  if (sections.length === 0) return null;
  return (
    <div
      onBlur={event => {
        if (!event.currentTarget.contains(event.relatedTarget)) ui.set({ menu: null });
      }}
    >
      <MenuPanel
        label="Commands"
        sections={sections}
        scope={now}
        testId="context-menu"
        spot={() => {
          const { left = 0, top = 0 } = now.root?.getBoundingClientRect() ?? {};
          return { left: left + menu.x, top: top + menu.y };
        }}
        onLeave={close}
        onChoose={command => {
          close();
          command.run(scope());
        }}
      />
    </div>
  );
}
