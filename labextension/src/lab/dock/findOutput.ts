/** Finds the output that a docked canvas shows, as cells are run, edited, moved and deleted. */

import type { ISharedCell } from '@jupyter/ydoc';
import { isObject, textOf } from '../../model/entry.js';
import { FLOW_MIME } from '../output/savedFlow.js';
import type { FlowAddress } from './docks.js';

export interface AddressedOutput extends FlowAddress {
  /** Its position among the outputs of its cell. */
  readonly index: number;
  /** Its MIME bundle. */
  readonly data: Record<string, unknown>;
}

/** Returns undefined while the cell shows no flow, as when it is running or has failed. */
export function findOutput(
  cells: readonly ISharedCell[],
  { cell, title }: FlowAddress
): AddressedOutput | undefined {
  const ownCell = cells.find(({ id }) => id === cell);
  const outputs = (ownCell ? [ownCell] : cells).flatMap(flowOutputs);
  const sameTitle = outputs.find(output => output.title === title);
  if (sameTitle || !ownCell) return sameTitle;
  // The flow was renamed, unless the running cell has yet to show it after another flow.
  const isRunning = 'executionState' in ownCell && ownCell.executionState === 'running';
  return isRunning ? undefined : outputs[0];
}

function flowOutputs(cell: ISharedCell): AddressedOutput[] {
  const outputs = 'getOutputs' in cell ? cell.getOutputs() : [];
  return outputs.flatMap((output, index) => {
    const data: unknown = output['data'];
    if (!isObject(data)) return [];
    const flow = data[FLOW_MIME];
    return isObject(flow) ? [{ cell: cell.id, title: textOf(flow['title']), index, data }] : [];
  });
}
