/** Renders the two labeled inputs of a join. */

import { Handle, Position } from '@xyflow/react';
import type { JSX } from 'react';
import { JOIN_INPUTS } from '../model/joinInputs.js';
import { handleOfInput, portShare } from './size.js';

const TEXTS = {
  first: { label: '1st', title: 'First table (left)' },
  second: { label: '2nd', title: 'Second table (right)' }
} as const;

export function JoinPorts({ id }: { readonly id: string }): JSX.Element {
  return (
    <>
      {JOIN_INPUTS.map((input, index) => (
        <Handle
          key={input}
          type="target"
          id={handleOfInput(input)}
          position={Position.Left}
          title={TEXTS[input].title}
          data-testid={`input-${input}-${id}`}
          style={{ top: `${100 * portShare(index, JOIN_INPUTS.length)}%` }}
        >
          <span className="vgd-input-label" data-input={input}>
            {TEXTS[input].label}
          </span>
        </Handle>
      ))}
    </>
  );
}
