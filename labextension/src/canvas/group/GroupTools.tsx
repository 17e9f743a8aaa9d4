/** The toolbar of a selected group: color, name position, rename, settings and ungroup. */

import { useState, type CSSProperties, type JSX } from 'react';
import type { Entry, Json } from '../../model/entry.js';
import { fitGroups } from '../../model/groups.js';
import { commandOf } from '../commands/index.js';
import { useEditor } from '../context.js';
import { sizing } from '../elements.js';
import { Icon } from '../icons.js';
import {
  colored,
  colorOf,
  GROUP_COLORS,
  LABEL_PLACES,
  labelPlace,
  showsLabel,
  styleOf
} from './style.js';

interface Props {
  readonly entry: Entry;
  readonly onRename: () => void;
  readonly onSettings: () => void;
}

const PLACE_NAMES = {
  nw: 'top left',
  n: 'top',
  ne: 'top right',
  sw: 'bottom left',
  s: 'bottom',
  se: 'bottom right'
} as const;

export function GroupTools({ entry, onRename, onSettings }: Props): JSX.Element {
  const { scope, actions, palette } = useEditor();
  const [colors, setColors] = useState(false);
  const update = (fields: Record<string, Json>): void => {
    actions.change(writer => {
      writer.update(entry.id, fields);
      fitGroups(writer, [entry.id], sizing(palette));
    });
  };
  const nextPlace = (): void => {
    const at = LABEL_PLACES.indexOf(labelPlace(entry));
    const place = LABEL_PLACES[at + 1];
    const style = styleOf(entry);
    if (!showsLabel(entry)) update({ style: { ...style, label: true, 'label-position': 'nw' } });
    else if (place) update({ style: { ...style, label: true, 'label-position': place } });
    else update({ style: { ...style, label: false } });
  };
  const placed = showsLabel(entry) ? PLACE_NAMES[labelPlace(entry)] : 'hidden';
  return (
    <div
      className="vgd-float nodrag nopan"
      role="toolbar"
      aria-label="Group"
      data-testid="group-tools"
    >
      <button
        type="button"
        className="vgd-tool"
        title="Color"
        aria-label="Group color"
        aria-expanded={colors}
        data-testid="group-color"
        onClick={() => {
          setColors(!colors);
        }}
      >
        <i
          className="vgd-swatch"
          style={{ '--vgd-swatch': colorOf(entry) || 'var(--vgd-border-strong)' } as CSSProperties}
        />
      </button>
      {colors ? (
        <Swatches
          current={colorOf(entry)}
          onPick={color => {
            update(colored(entry, color));
            setColors(false);
          }}
        />
      ) : (
        <>
          <Tool icon="pencil" label="Rename" name="rename" onClick={onRename} />
          <Tool
            icon="label"
            label={`Name position: ${placed} (click to change)`}
            name="place"
            onClick={nextPlace}
          />
          <Tool icon="gear" label="Settings and environment" name="settings" onClick={onSettings} />
          <Tool
            icon="ungroup"
            label="Ungroup"
            name="ungroup"
            onClick={() => {
              commandOf('ungroup').run(scope());
            }}
          />
        </>
      )}
    </div>
  );
}

function Tool(props: {
  readonly icon: string;
  readonly label: string;
  readonly name: string;
  readonly onClick: () => void;
}): JSX.Element {
  return (
    <button
      type="button"
      className="vgd-tool"
      title={props.label}
      aria-label={props.label}
      data-testid={`group-${props.name}`}
      onClick={props.onClick}
    >
      <Icon name={props.icon} size={14} />
    </button>
  );
}

function Swatches(props: {
  readonly current: string;
  readonly onPick: (color: string | null) => void;
}): JSX.Element {
  return (
    <>
      <button
        type="button"
        className="vgd-tool"
        title="No color"
        aria-label="No color"
        data-testid="swatch-none"
        onClick={() => {
          props.onPick(null);
        }}
      >
        <i className="vgd-swatch vgd-swatch-none" />
      </button>
      {GROUP_COLORS.map(({ name, color }) => (
        <button
          key={color}
          type="button"
          className="vgd-tool"
          title={name}
          aria-label={name}
          aria-pressed={props.current === color}
          data-testid={`swatch-${name.toLowerCase()}`}
          onClick={() => {
            props.onPick(color);
          }}
        >
          <i className="vgd-swatch" style={{ '--vgd-swatch': color } as CSSProperties} />
        </button>
      ))}
    </>
  );
}
