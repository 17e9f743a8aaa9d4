/** The menu of a column in the data panel, which adds a step for that column to the flow. */

import { useState, type JSX } from 'react';
import type { Scope } from '../../../canvas/commands/command.js';
import { useServices } from '../../../canvas/context.js';
import { MenuButton } from '../../../canvas/menu/MenuButton.js';
import type { ColumnToolProps } from '../../../canvas/slots.js';
import { useAnswer } from '../../../canvas/watch/requests.js';
import { fieldsOf } from '../../../model/entry.js';
import { columnChoices, type OtherTable } from '../model/columnSteps.js';
import { isInLoop } from '../model/loops.js';
import type { Counted } from '../model/tables.js';
import { completeStep } from './completeStep.js';
import { tableCandidates, tableLabel } from './SecondTable.js';
import { stepCommands } from './stepCommands.js';

/** The nodes whose tables could be joined to that of a node. */
function otherTables({ snapshot, palette }: Scope, id: string): OtherTable[] {
  const source = snapshot.byId.get(id);
  return (source ? tableCandidates(source, snapshot, palette) : [])
    .filter(node => node.id !== id)
    .map(node => ({ id: node.id, label: tableLabel(node, palette) }));
}

export function ColumnMenu(props: ColumnToolProps): JSX.Element | null {
  const { origin, column, columns, args, viewSection, selected } = props;
  const { host, scope: now } = useServices();
  const [wasOpened, setOpened] = useState(false);
  const listsValues = wasOpened && ['text', 'boolean'].includes(column.kind);
  const { value } = useAnswer(listsValues ? 'data.column' : '', args, 0);
  if (host.readOnly) return null;
  const values = ((fieldsOf(value)['top'] ?? []) as readonly Counted[]).map(([text]) => text);
  return (
    <span
      className="vgd-column-menu"
      onClickCapture={() => {
        setOpened(true);
      }}
    >
      <MenuButton
        name="column"
        label={`Steps for ${column.name}`}
        text=""
        sections={scope => {
          const tables = otherTables(scope, origin.node);
          const sections = columnChoices(column, columns, { values, selected, tables });
          // a loop cannot contain another
          const hidden = isInLoop(origin.node, scope.snapshot.byId, scope.palette) ? 'loop' : '';
          const offered = sections.map(choices => choices.filter(({ id }) => id !== hidden));
          const steps = offered.map(choices =>
            stepCommands('column', choices, origin, (step, add) => {
              void completeStep(now(), step, origin).then(whole => {
                add(now(), whole);
              });
            })
          );
          return [...steps, viewSection].filter(section => section.length > 0);
        }}
      />
    </span>
  );
}
