/** Makes the edit of a remedy: in the failed step, in earlier ones, or as a new step before it. */

import type { Scope } from '../../../canvas/commands/command.js';
import { setFields } from '../../../model/commands.js';
import { fieldsOf, tabOf, type Entry } from '../../../model/entry.js';
import { inputOfWire } from '../../../model/joinInputs.js';
import type { NodeData, TableColumn } from '../../../model/nodeData.js';
import { builtinName, builtinType } from '../../../model/palette.js';
import { upstreamOf } from '../../../model/senders.js';
import { wiresOn } from '../../../model/wires.js';
import { remedyFields, type Refusal, type Remedy } from '../model/remedies.js';

export async function applyRemedy(
  scope: Scope,
  id: string,
  remedy: Remedy,
  { column, input }: Refusal
): Promise<void> {
  const { actions, palette, store, live } = scope;
  const { entries, byId } = store.getSnapshot();
  const failed = byId.get(id);
  if (!failed) return;
  const wires = wiresOn(entries, tabOf(failed)).filter(
    wire =>
      wire.target === id &&
      (!input || (inputOfWire(wire, palette, each => byId.get(each)) ?? input) === input)
  );
  const type = remedy.insert || remedy.upstream;
  const senders = wires.map(({ source }) => source);
  const earlier = senders
    .flatMap(sender => upstreamOf(sender, byId))
    .filter(each => builtinType(palette, byId.get(each)?.type ?? '') === type);
  const ids = type ? await withColumn(scope, remedy.insert ? senders : earlier, column) : [id];
  if (ids.length === 0) {
    live.say('warn', `The canvas cannot make this change. Use ${remedy.code} in “${type}”.`);
  } else if (remedy.insert) {
    const fields = remedyFields(remedy, {});
    const at = { x: Number(failed['x']), y: Number(failed['y']) };
    for (const into of wires.filter(({ source }) => ids.includes(source))) {
      actions.append(builtinName(palette, type), { into, at, fields, isComplete: true });
    }
    scope.graph.select([id]); // its result shows whether the remedy has worked
  } else {
    actions.change(writer => {
      for (const entry of ids.flatMap((each): Entry | [] => writer.get(each) ?? [])) {
        const nodeType = palette.get(entry.type);
        const fields = remedyFields(remedy, { ...nodeType?.defaults, ...entry });
        setFields(writer, entry.id, fields, nodeType);
      }
    });
  }
}

/** Of several nodes, leaves out those whose table is known to lack a column, unless all do. */
async function withColumn({ host }: Scope, nodes: string[], column: string): Promise<string[]> {
  const ids = [...new Set(nodes)];
  if (ids.length < 2 || !column) return ids;
  const mayHaveColumn = async (node: string): Promise<boolean> => {
    const data = (await host.ask('data.node', { node })) as unknown as NodeData | null;
    const ref = data?.outputs[0]?.messages.at(-1)?.ref;
    if (!ref) return true;
    const { columns } = fieldsOf(await host.ask('data.table', { node, ref }));
    return (columns as TableColumn[]).some(({ name }) => name === column);
  };
  const answers = await Promise.all(ids.map(node => mayHaveColumn(node).catch(() => true)));
  return answers.includes(true) ? ids.filter((_, at) => answers[at]) : ids;
}
