/** Pins a node's last output, and fetches its last input to prefill a message to send. */

import { isObject, type Json, type JsonObject } from '../../model/entry.js';
import { newestOf, type NodeData } from '../../model/nodeData.js';
import { pinnedBytes, setPin } from '../../model/pins.js';
import { reasonOf } from '../../model/reason.js';
import { plainOf } from '../../model/value.js';
import type { Scope } from '../commands/command.js';

/** A node's last input as JSON, to prefill a message. Null if there is none. */
export async function lastInput(
  ask: (question: string, args: JsonObject) => Promise<Json>,
  node: string
): Promise<JsonObject | null> {
  try {
    const data = (await ask('data.node', { node })) as unknown as NodeData | null;
    const time = newestOf(data?.inputs ?? []);
    const last = data?.inputs.flatMap(port => port.messages).findLast(each => each.time === time);
    const plain = last && plainOf(await ask('data.get', { node, ref: last.ref }));
    return isObject(plain) ? withoutId(plain as JsonObject) : null;
  } catch {
    return null; // nothing runs, so nothing was seen
  }
}

export function offersPins({ capabilities }: Scope['host']): boolean {
  return capabilities.pin ?? capabilities.inspect ?? false;
}

/** Pins the last output of a node. The kernel encodes it, as only it has the whole value. */
export async function pinOutput(scope: Scope, node: string): Promise<void> {
  const { host, live, store } = scope;
  const usedBytes = pinnedBytes(store.getSnapshot().byId.values(), node);
  if (await storePin(scope, node, 'peek.pin', { used_bytes: usedBytes })) return;
  const run = (): void => {
    live.say('info', 'Running the flow up to this node…');
    void storePin(scope, node, 'pin.run', {});
  };
  live.say(
    'info',
    'The node’s last output was not retained in full. Run the flow, then pin it.',
    host.capabilities.parts ? { label: 'Run up to here and pin', run } : undefined
  );
}

/** Asks for a pin, and stores it or shows why it was refused; false if there was no output. */
async function storePin(
  { host, live, actions }: Scope,
  node: string,
  question: string,
  args: JsonObject
): Promise<boolean> {
  try {
    const pin = await host.ask(question, { node, ...args });
    if (!isObject(pin)) return false;
    actions.change(writer => {
      setPin(writer, node, pin);
    });
    live.say(
      'info',
      'Output pinned. Future runs use the pinned data instead of running this node.'
    );
  } catch (error) {
    live.say('error', reasonOf(error));
  }
  return true;
}

function withoutId(msg: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(msg).filter(([key]) => key !== '_msgid'));
}
