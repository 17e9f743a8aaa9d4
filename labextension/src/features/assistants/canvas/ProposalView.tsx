/** An overlay that shows the Assistant's proposed changes, with Accept and Reject. */

import { useEffect, useMemo, type JSX } from 'react';
import { useEditor, useLive, useSnapshot } from '../../../canvas/context.js';
import { Comparison } from '../../../canvas/history/Comparison.js';
import { DifferenceList } from '../../../canvas/history/DifferenceList.js';
import { reasonOf } from '../../../model/reason.js';
import { hasAssistant, register, sessionOf, useSession } from './canvases.js';

export function ProposalView({ dark }: { readonly dark: boolean }): JSX.Element | null {
  const { scope, host, live, store, ui } = useEditor();
  const session = useSession();
  const isOffered = hasAssistant(host);
  useEffect(() => (isOffered ? register(scope) : undefined), [isOffered, scope]);
  const fromPython = useLive(live, now => now.proposal(), 'proposal');
  useEffect(() => {
    if (!fromPython && !session) return;
    sessionOf(scope)
      .then(loaded => loaded.follow(fromPython))
      .catch((error: unknown) => {
        live.say('error', `Could not show the proposal: ${reasonOf(error)}`);
      });
  }, [fromPython, session, scope, live]);
  const { entries } = useSnapshot(store);
  const proposal = session?.state.proposal;
  // oxlint-disable-next-line react-hooks/exhaustive-deps -- the review is made of these
  const review = useMemo(() => session?.review(), [session, proposal, entries]);
  if (!session || !proposal || !review) return null;
  return (
    <section
      className="vgd-kept-comparison vgd-proposal"
      aria-label="Proposed changes"
      data-testid="proposal"
      tabIndex={-1}
      onKeyDown={event => {
        event.stopPropagation(); // shortcuts must not edit the hidden flow
      }}
    >
      <header>
        <h2>Proposed changes</h2>
        <button
          type="button"
          className="vgd-button"
          onClick={() => {
            session.decide('rejected');
          }}
        >
          Reject
        </button>
        <button
          type="button"
          className="vgd-button vgd-button-primary"
          disabled={review.obstacle !== ''}
          onClick={() => {
            session.decide('accepted');
          }}
        >
          Accept
        </button>
      </header>
      <div className="vgd-proposal-notes">
        {[review.obstacle, ...proposal.problems].filter(Boolean).map(text => (
          <p key={text} role="alert">
            {text}
          </p>
        ))}
        {proposal.answer && ui.panel !== 'assistant' ? <p>{proposal.answer}</p> : null}
      </div>
      <div className="vgd-kept-sides">
        <Comparison compared={review} dark={dark} />
        <aside>
          <DifferenceList {...review} />
        </aside>
      </div>
    </section>
  );
}
