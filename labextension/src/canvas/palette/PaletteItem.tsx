/** One node type in the palette, which can be dragged, added or marked as a favorite. */

import { memo, type CSSProperties, type JSX, type KeyboardEvent } from 'react';
import type { JsonObject } from '../../model/entry.js';
import { countOutputs, type NodeType } from '../../model/palette.js';
import { useServices } from '../context.js';
import { Icon } from '../icons.js';
import { toggleFavorite, usePreferences } from './preferences.js';

/** Marks a drag that carries a node type. */
export const NODE_TYPE_MIME = 'application/x-vgd-node-type';
/** The drag data type for the node's initial values, as JSON. */
export const NODE_FIELDS_MIME = 'application/x-vgd-node-fields';
/** Marks a node that can be inserted into a wire. Only types are readable before the drop. */
export const SPLICING_MIME = 'application/x-vgd-splicing';

interface PaletteItemProps {
  readonly type: NodeType;
  /** A test ID prefix, because a type can appear in several sections. */
  readonly place: string;
  /** Enter in the search adds this one. */
  readonly first: boolean;
  /** The item stands for a node with these values, not for its type. */
  readonly fields?: JsonObject;
}

export const PaletteItem = memo(function PaletteItem(props: PaletteItemProps): JSX.Element {
  const { type, place, first, fields } = props;
  const { actions } = useServices();
  const { favourites } = usePreferences();
  const starred = favourites.includes(type.type);
  const add = (): void => {
    if (fields) actions.add(type.type, undefined, { fields });
    else actions.append(type.type);
  };
  const onKeyDown = (event: KeyboardEvent<HTMLElement>): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.key === 'Enter') add();
    else if (event.key === '*' && !fields) toggleFavorite(type.type);
    else if (step !== undefined) focusBeside(event.currentTarget, step);
    else return;
    event.preventDefault();
    event.stopPropagation();
  };
  return (
    <div className="vgd-palette-row" data-first={first}>
      <div
        className={`vgd-palette-item${type.alignRight ? ' vgd-right' : ''}`}
        style={{ '--vgd-node-color': type.color } as CSSProperties}
        role="button"
        tabIndex={0}
        draggable
        title={tooltip(type)}
        aria-label={`Add ${type.label}`}
        data-testid={`palette-${place}${type.type}`}
        onDragStart={event => {
          event.dataTransfer.setData(NODE_TYPE_MIME, type.type);
          if (fields) event.dataTransfer.setData(NODE_FIELDS_MIME, JSON.stringify(fields));
          if (!fields && type.inputs > 0 && type.outputs !== 0)
            event.dataTransfer.setData(SPLICING_MIME, '1');
          event.dataTransfer.effectAllowed = 'copy';
        }}
        onDoubleClick={add}
        onKeyDown={onKeyDown}
      >
        <span className="vgd-node-icon">
          <Icon name={type.icon} size={15} />
        </span>
        <span className="vgd-node-label">{type.label}</span>
      </div>
      {fields ? null : (
        <button
          type="button"
          className="vgd-star"
          aria-pressed={starred}
          title={starred ? 'Remove from favorites' : 'Add to favorites'}
          aria-label={`Favorite: ${type.label}`}
          data-testid={`star-${place}${type.type}`}
          onClick={() => {
            toggleFavorite(type.type);
          }}
        >
          <Icon name="star" size={13} />
        </button>
      )}
    </div>
  );
});

function focusBeside(item: HTMLElement, step: number): void {
  const panel = item.closest('.vgd-palette');
  const all = [...(panel?.querySelectorAll<HTMLElement>('.vgd-palette-item') ?? [])];
  const next = all[all.indexOf(item) + step];
  if (next) next.focus();
  else if (step < 0) panel?.querySelector('input')?.focus();
}

/** The first sentence of the help, and the ports. */
function tooltip(type: NodeType): string {
  const outputs =
    typeof type.outputs === 'number'
      ? type.outputs
      : countOutputs({ ...type.defaults, id: '', type: type.type }, type);
  const labels = type.outputLabels.length > 0 ? ` (${type.outputLabels.join(', ')})` : '';
  const ports = [
    type.inputs > 0 ? '1 input' : 'no input',
    outputs === 0 ? 'no output' : `${outputs} ${outputs === 1 ? 'output' : 'outputs'}${labels}`
  ].join(', ');
  return [firstSentence(type.help), `${type.type}: ${ports}`].filter(Boolean).join('\n');
}

function firstSentence(help: string): string {
  return help.split(/\n\n|(?<=\.)\s/, 1)[0]?.replace(/[`*]/g, '') ?? '';
}
