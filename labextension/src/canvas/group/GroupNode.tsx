/** Renders a group: a frame behind its nodes, with its name and a toolbar when selected. */

import { NodeToolbar, Position, type NodeProps } from '@xyflow/react';
import { memo, useState, type JSX } from 'react';
import { textOf, type Entry } from '../../model/entry.js';
import { fitGroups } from '../../model/groups.js';
import { useEditor } from '../context.js';
import { sizing, type CanvasNode } from '../elements.js';
import { leaveInput } from '../focus.js';
import { GroupTools } from './GroupTools.js';
import { groupStyle, labelPlace, showsLabel } from './style.js';

/** The toolbar is above all nodes, although the frame is behind them. */
const ABOVE = { zIndex: 1001 };

export const GroupNode = memo(function GroupNode(props: NodeProps<CanvasNode>): JSX.Element {
  const { entry } = props.data;
  const { scope, actions } = useEditor();
  const [renaming, setRenaming] = useState(false);
  const name = textOf(entry['name']);
  const off = entry['d'] === true;
  return (
    <div
      className={`vgd-group${props.selected ? ' vgd-selected' : ''}${off ? ' vgd-off' : ''}`}
      style={groupStyle(entry)}
      data-testid={`group-${entry.id}`}
      onDoubleClick={event => {
        event.stopPropagation();
        if (!scope().locked) setRenaming(true);
      }}
    >
      {renaming ? (
        <NameInput
          entry={entry}
          onDone={() => {
            setRenaming(false);
          }}
        />
      ) : name && showsLabel(entry) ? (
        <span className="vgd-group-name" data-place={labelPlace(entry)} title={name}>
          {name}
        </span>
      ) : null}
      <NodeToolbar
        isVisible={props.selected}
        position={Position.Top}
        align="start"
        offset={8}
        style={ABOVE}
      >
        <GroupTools
          entry={entry}
          onRename={() => {
            setRenaming(true);
          }}
          onSettings={() => {
            actions.open(entry.id);
          }}
        />
      </NodeToolbar>
    </div>
  );
});

function NameInput({ entry, onDone }: { entry: Entry; onDone: () => void }): JSX.Element {
  const { actions, palette } = useEditor();
  const [draft, setDraft] = useState(textOf(entry['name']));
  const finish = (): void => {
    if (draft !== textOf(entry['name'])) {
      actions.change(writer => {
        writer.update(entry.id, { name: draft });
        fitGroups(writer, [entry.id], sizing(palette));
      });
    }
    onDone();
  };
  return (
    <input
      className="vgd-group-name vgd-group-input nodrag nopan"
      data-place={labelPlace(entry)}
      aria-label="Group name"
      data-testid={`group-name-${entry.id}`}
      autoFocus
      value={draft}
      onChange={event => {
        setDraft(event.target.value);
      }}
      onBlur={finish}
      onKeyDown={event => {
        event.stopPropagation();
        if (event.key === 'Enter') leaveInput(event.currentTarget, finish);
        if (event.key === 'Escape') leaveInput(event.currentTarget, onDone);
      }}
    />
  );
}
