/** The run status indicator: whether and where the flow runs, and its problem counts. */

import type { JSX } from 'react';
import type { Entry } from '../model/entry.js';
import { nodeLabel } from '../model/labels.js';
import { causesOf } from '../model/problems.js';
import { useEditor, useLive } from './context.js';

/** The table steps, which report their time, that have turned yellow in a run that has ended. */
export function useWarnedNodes(): Entry[] {
  const { live, store } = useEditor();
  const verdict = useLive(live, view => view.verdict(), 'state');
  return store.getSnapshot().entries.filter(({ id }) => {
    const { fill, durationS } = live.node(id).status ?? {};
    return verdict?.state === 'finished' && fill === 'yellow' && durationS;
  });
}

/** The highlights of a finished run's statuses, since their nodes may be out of view. */
function Highlights(): JSX.Element | null {
  const { live, store, actions, ui } = useEditor();
  const verdict = useLive(live, view => view.verdict(), 'state');
  const highlightOf = ({ id }: Entry): string | undefined => live.node(id).status?.highlight;
  const [first, ...others] = store.getSnapshot().entries.filter(highlightOf);
  if (verdict?.state !== 'finished' || !first) return null;
  return (
    <button
      type="button"
      className="vgd-highlighted"
      title="Show node"
      data-testid="highlighted-nodes"
      onClick={() => {
        actions.goTo(first.id);
        ui.set({ showsUnmatched: true });
      }}
    >
      {highlightOf(first)}
      {others.length > 0 ? ` (1 of ${others.length + 1} nodes)` : ''}
    </button>
  );
}

/** The buttons that count a run's problems. Without a tab bar, they have a line below the stage. */
export function RunCounts(): JSX.Element {
  const { live, ui, actions, store, palette } = useEditor();
  const errors = useErrorCount();
  const [failed, ...moreFailed] = useLive(live, view => view.failures(), 'failures').keys();
  const culprit = failed === undefined ? undefined : store.getSnapshot().byId.get(failed);
  const who = culprit ? `“${nodeLabel(culprit, palette.get(culprit.type))}”` : '1 node';
  const [warned, ...moreWarned] = useWarnedNodes();
  return (
    <div className="vgd-run-counts">
      {errors > 0 ? (
        <button
          type="button"
          data-testid="problems"
          onClick={() => {
            ui.set({ panel: 'problems' });
          }}
        >
          {errors === 1 ? '1 problem' : `${errors} problems`}
        </button>
      ) : null}
      <Highlights />
      {warned ? (
        <button
          type="button"
          className="vgd-warned"
          title="Show node"
          data-testid="warned-nodes"
          onClick={() => {
            actions.goTo(warned.id);
          }}
        >
          {moreWarned.length === 0 ? '1 node' : `${moreWarned.length + 1} nodes`} with warnings
        </button>
      ) : null}
      {failed === undefined ? null : (
        <button
          type="button"
          title="Show node"
          data-testid="failed-nodes"
          onClick={() => {
            actions.goTo(failed);
          }}
        >
          {moreFailed.length === 0 ? `${who} failed` : `${moreFailed.length + 1} nodes failed`}
        </button>
      )}
    </div>
  );
}

function useErrorCount(): number {
  const { problems } = useLive(useEditor().live, view => view.state(), 'state');
  return causesOf(problems).filter(({ severity }) => severity === 'error').length;
}

export function RunState({ hasCounts }: { readonly hasCounts: boolean }): JSX.Element | null {
  const { live } = useEditor();
  const { running, waits, degraded, where, message, problems, edited } = useLive(
    live,
    view => view.state(),
    'state'
  );
  const errors = useErrorCount();
  const [failed] = useLive(live, view => view.failures(), 'failures').keys();
  const verdict = useLive(live, view => view.verdict(), 'state');
  const place = where === 'deployment' ? 'Deployed' : 'Running';
  // a refusal repeats the problems, which the Problems panel already lists
  const refused = !degraded && problems.some(problem => message.includes(problem.text));
  const status = refused ? 'Not started' : message;
  const state = verdict?.text ?? (running && !status ? place : '');
  const text = [state, status, running && edited ? 'modified' : ''].filter(Boolean).join(' · ');
  // a failure that neither button explains, such as a step that still waits
  const reason = errors === 0 && failed === undefined ? verdict?.reason : '';
  if (!text && errors === 0 && failed === undefined) return null;
  return (
    <span
      className="vgd-run-state"
      data-running={waits ? 'waiting' : degraded ? 'degraded' : running}
      data-testid="run-state"
      data-failed={refused || failed !== undefined || errors > 0 || Boolean(verdict?.reason)}
      data-verdict={verdict?.state}
      role="status"
      title={[verdict?.text, status, verdict?.reason].filter(Boolean).join('\n')}
    >
      <i className="vgd-dot" />
      {hasCounts ? <RunCounts /> : null}
      <span>{reason ? `${text} · ${reason}` : text}</span>
    </span>
  );
}
