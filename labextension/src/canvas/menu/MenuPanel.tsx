/**
 * A list of commands with submenus, for the mouse, a finger and the keyboard.
 * Source: WAI-ARIA Authoring Practices, "Menu and Menubar Pattern".
 */

import {
  useEffect,
  useLayoutEffect,
  useRef,
  useState,
  type JSX,
  type KeyboardEvent,
  type PointerEvent
} from 'react';
import {
  isEnabled,
  keyText,
  labelOf,
  type EditorCommand,
  type Scope
} from '../commands/command.js';
import { isSubmenu, type MenuSection, type Submenu } from '../commands/menus.js';
import { Icon } from '../icons.js';
import { focusedElement } from '../shadowDom.js';

/** Between the menu and the edge of the window, in CSS pixels. */
const MARGIN = 4;

/** The mouse may cross other rows on its way to the submenu that is open. */
const CROSSING_MS = 200;

/** The preferred position of a menu's top left corner. */
export interface MenuSpot {
  readonly left: number;
  readonly top: number;
  /** If there is no room on the right, the menu ends at this x coordinate. */
  readonly besides?: number;
}

interface MenuPanelProps {
  readonly label: string;
  readonly sections: readonly MenuSection[];
  readonly scope: Scope;
  readonly testId: string;
  readonly spot: () => MenuSpot;
  /** A submenu: the left arrow leads out of it. */
  readonly inner?: boolean;
  /** The first row gets the focus; not where the mouse opened a submenu. */
  readonly entered?: boolean;
  readonly onChoose: (command: EditorCommand) => void;
  readonly onLeave: () => void;
}

export function MenuPanel(props: MenuPanelProps): JSX.Element {
  const { label, sections, scope, testId, spot, inner = false, onChoose, onLeave } = props;
  const { entered = true } = props;
  const box = useRef<HTMLDivElement>(null);
  const [open, setOpen] = useState({ id: '', entered: false });
  const crossing = useRef(0);
  const place = useRef(spot);
  place.current = spot;
  const at = JSON.stringify(spot());
  useLayoutEffect(() => {
    if (box.current) show(box.current, place.current());
  }, [at]);
  useEffect(() => {
    if (!entered) return;
    rowsOf(box.current)
      .find(row => !row.hasAttribute('aria-disabled'))
      ?.focus();
  }, [at, entered]);
  useEffect(
    () => () => {
      window.clearTimeout(crossing.current);
    },
    []
  );
  const openSoon = (event: PointerEvent<HTMLElement>, id: string): void => {
    if (event.pointerType !== 'mouse') return;
    event.currentTarget.focus({ preventScroll: true });
    window.clearTimeout(crossing.current);
    if (id === open.id) return;
    crossing.current = window.setTimeout(() => {
      setOpen({ id, entered: false });
    }, CROSSING_MS);
  };
  const row = (item: EditorCommand | Submenu): JSX.Element => {
    if (!isSubmenu(item)) {
      return (
        <Row key={item.id} command={item} scope={scope} onChoose={onChoose} onEnter={openSoon} />
      );
    }
    return (
      <SubmenuRow
        key={item.id}
        {...{ scope, onChoose }}
        submenu={item}
        open={open.id === item.id}
        entered={open.entered}
        onOpen={is => {
          window.clearTimeout(crossing.current);
          setOpen({ id: is ? item.id : '', entered: is });
        }}
        onEnter={openSoon}
      />
    );
  };
  return (
    <div
      ref={box}
      className="vgd-menu"
      role="menu"
      aria-label={label}
      data-testid={testId}
      {...{ popover: 'manual' }}
      onPointerOver={({ target }) => {
        const reached = (target as Element).closest('.vgd-menu') !== box.current;
        if (reached) window.clearTimeout(crossing.current);
      }}
      onKeyDown={event => {
        if (!moveFocus(event, box.current, inner, onLeave)) return;
        event.preventDefault();
        event.stopPropagation();
      }}
    >
      {sections.map(section => (
        <div key={section[0]?.id} role="group">
          {section.map(row)}
        </div>
      ))}
    </div>
  );
}

type OnEnter = (event: PointerEvent<HTMLElement>, submenu: string) => void;

function Row(props: {
  readonly command: EditorCommand;
  readonly scope: Scope;
  readonly onChoose: (command: EditorCommand) => void;
  readonly onEnter: OnEnter;
}): JSX.Element {
  const { command, scope, onChoose, onEnter } = props;
  const toggled = command.toggled?.(scope);
  const enabled = isEnabled(command, scope);
  return (
    <button
      type="button"
      role={toggled === undefined ? 'menuitem' : 'menuitemcheckbox'}
      aria-checked={toggled}
      aria-disabled={enabled ? undefined : true}
      tabIndex={-1}
      data-testid={`menu-${command.id}`}
      onPointerEnter={event => {
        onEnter(event, '');
      }}
      onClick={() => {
        if (enabled) onChoose(command);
      }}
    >
      <Icon name={toggled ? 'check' : (command.icon ?? 'none')} size={14} />
      <span>{labelOf(command, scope)}</span>
      <kbd>{keyText(command)}</kbd>
    </button>
  );
}

function SubmenuRow(props: {
  readonly submenu: Submenu;
  readonly scope: Scope;
  readonly open: boolean;
  readonly entered: boolean;
  readonly onOpen: (open: boolean) => void;
  readonly onEnter: OnEnter;
  readonly onChoose: (command: EditorCommand) => void;
}): JSX.Element {
  const { submenu, scope, open, entered, onOpen, onEnter, onChoose } = props;
  const button = useRef<HTMLButtonElement>(null);
  const beside = (): MenuSpot => {
    const { left = 0, right = 0, top = 0 } = button.current?.getBoundingClientRect() ?? {};
    return { left: right, top: top - MARGIN, besides: left };
  };
  return (
    <>
      <button
        ref={button}
        type="button"
        role="menuitem"
        aria-haspopup="menu"
        aria-expanded={open}
        tabIndex={-1}
        data-testid={`menu-${submenu.id}`}
        onPointerEnter={event => {
          onEnter(event, submenu.id);
        }}
        onKeyDown={event => {
          if (event.key !== 'ArrowRight') return;
          event.stopPropagation();
          onOpen(true);
        }}
        onClick={() => {
          onOpen(true);
        }}
      >
        <Icon name={submenu.icon} size={14} />
        <span>{submenu.label}</span>
        <Icon name="right" size={12} />
      </button>
      {open ? (
        <MenuPanel
          {...{ scope, onChoose, entered }}
          inner
          label={submenu.label}
          sections={[submenu.commands]}
          testId={`sub${submenu.id}`}
          spot={beside}
          onLeave={() => {
            button.current?.focus();
            onOpen(false);
          }}
        />
      ) : null}
    </>
  );
}

/** The rows of a menu without those of its submenus. */
function rowsOf(menu: HTMLElement | null): HTMLElement[] {
  return [...(menu?.querySelectorAll<HTMLElement>(':scope > [role="group"] > button') ?? [])];
}

/** Handles arrow keys, Home, End and type-ahead. Returns whether the key was handled. */
function moveFocus(
  { key, ctrlKey, metaKey, altKey }: KeyboardEvent,
  menu: HTMLElement | null,
  inner: boolean,
  leave: () => void
): boolean {
  const rows = rowsOf(menu);
  const at = rows.indexOf(focusedElement() as HTMLElement);
  const to: Readonly<Record<string, number>> = {
    ArrowDown: (at + 1) % rows.length,
    ArrowUp: (Math.max(at, 0) - 1 + rows.length) % rows.length,
    Home: 0,
    End: rows.length - 1
  };
  if (ctrlKey || metaKey || altKey) return false;
  if (key === 'Escape' || key === 'Tab' || (inner && key === 'ArrowLeft')) {
    leave();
    return true;
  }
  const letter = key.length === 1 && key !== ' ';
  const next = to[key] ?? (letter ? startingWith(rows, at, key) : -1);
  rows[next]?.focus();
  return letter || key in to;
}

/** The next row after the one with the focus that begins with a letter. */
function startingWith(rows: readonly HTMLElement[], at: number, letter: string): number {
  const starts = (row: HTMLElement | undefined): boolean =>
    row?.querySelector('span')?.textContent.toLowerCase().startsWith(letter.toLowerCase()) === true;
  const order = rows.map((_, step) => (at + 1 + step) % rows.length);
  return order.find(index => starts(rows[index])) ?? -1;
}

/** Shows the menu inside the window, in the top layer because it may overflow the canvas. */
function show(box: HTMLElement, { left, top, besides }: MenuSpot): void {
  box.togglePopover(true);
  const { width, height } = box.getBoundingClientRect();
  const inside = (place: number, size: number, room: number): string =>
    `${Math.max(MARGIN, Math.min(place, room - size - MARGIN))}px`;
  const over = besides !== undefined && left + width + MARGIN > window.innerWidth;
  box.style.left = inside(over ? besides - width : left, width, window.innerWidth);
  box.style.top = inside(top, height, window.innerHeight);
}
