/** Runs test cases, creates one from a recording and shows recorded steps. */

import { parseMoment } from '../../model/debugger.js';
import { isObject, type Json } from '../../model/entry.js';
import type { LiveStore } from '../../model/live.js';
import { putTest, type Verdict } from '../../model/pins.js';
import type { Editor } from '../context.js';
import { afterForms } from '../form/openForms.js';
import { askOrSay } from './asking.js';

type Parts = Pick<Editor, 'host' | 'live' | 'ui' | 'store'>;

/** @param names The test cases to run, or null for all. */
export function playTests(parts: Parts, names: readonly string[] | null): void {
  afterForms(parts, () => void play(parts, names));
}

async function play(parts: Parts, names: readonly string[] | null): Promise<void> {
  const { host, live, ui } = parts;
  const { verdicts } = ui.tested;
  ui.set({ tested: { playing: true, verdicts } });
  const found = verdictsOf(await askOrSay(host, live, 'tests.run', { names }));
  ui.set({ tested: { playing: false, verdicts: new Map([...verdicts, ...found]) } });
}

function verdictsOf(answer: Json): [string, Verdict][] {
  const list: unknown = answer;
  if (!Array.isArray(list)) return [];
  return list.filter(isObject).map(item => [
    String(item['name']),
    {
      passed: item['passed'] === true,
      failures: Array.isArray(item['failures']) ? item['failures'].map(String) : [],
      arrived: isObject(item['arrived']) ? item['arrived'] : {}
    }
  ]);
}

/** Saves the recording as a test case of the flow. */
export async function testOfRecording({ host, live, store, ui }: Parts): Promise<void> {
  const name = `recorded at ${new Date().toLocaleString()}`;
  const made = await askOrSay(host, live, 'record.case', { name });
  if (!isObject(made)) return;
  store.change(writer => {
    putTest(writer, made);
  });
  live.say('info', 'Test case created from the recording.');
  ui.set({ panel: 'tests' });
}

const wanted = new WeakMap<LiveStore, number>();

/** Shows a recorded step on the canvas, ignoring responses to superseded requests. */
export async function showStep({ host, live, ui }: Parts, step: number): Promise<void> {
  const to = Math.min(Math.max(step, 0), live.recording().steps);
  wanted.set(live, to);
  if (ui.panel !== 'recording') ui.set({ panel: 'recording' });
  const found = parseMoment(await askOrSay(host, live, 'record.at', { step: to }));
  if (found && wanted.get(live) === to) live.setMoment(found);
}
