/** Runs test cases, creates one from a recording and shows recorded steps. */

import { parseReplayState } from '../../model/debugger.js';
import { isObject, type Json } from '../../model/entry.js';
import type { LiveStore } from '../../model/live.js';
import { putTest, type TestResult } from '../../model/pins.js';
import type { Editor } from '../context.js';
import { afterForms } from '../form/openForms.js';
import { askOrNotify } from './requests.js';

type Parts = Pick<Editor, 'host' | 'live' | 'ui' | 'store'>;

/** @param names The test cases to run, or null for all. */
export function runTests(parts: Parts, names: readonly string[] | null): void {
  afterForms(parts, () => void play(parts, names));
}

async function play(parts: Parts, names: readonly string[] | null): Promise<void> {
  const { host, live, ui } = parts;
  const { verdicts } = ui.testRun;
  ui.set({ testRun: { playing: true, verdicts } });
  const results = parseResults(await askOrNotify(host, live, 'tests.run', { names }));
  ui.set({ testRun: { playing: false, verdicts: new Map([...verdicts, ...results]) } });
}

function parseResults(answer: Json): [string, TestResult][] {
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
  const testCase = await askOrNotify(host, live, 'record.case', { name });
  if (!isObject(testCase)) return;
  store.change(writer => {
    putTest(writer, testCase);
  });
  live.say('info', 'Test case created from the recording.');
  ui.set({ panel: 'tests' });
}

const requestedStep = new WeakMap<LiveStore, number>();

/** Shows a recorded step on the canvas, ignoring responses to superseded requests. */
export async function showStep({ host, live, ui }: Parts, step: number): Promise<void> {
  const to = Math.min(Math.max(step, 0), live.recording().steps);
  requestedStep.set(live, to);
  if (ui.panel !== 'recording') ui.set({ panel: 'recording' });
  const state = parseReplayState(await askOrNotify(host, live, 'record.at', { step: to }));
  if (state && requestedStep.get(live) === to) live.setMoment(state);
}
