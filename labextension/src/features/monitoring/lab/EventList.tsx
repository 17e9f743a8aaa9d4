/** The Events section of the Operations panel: alerts, incidents and revisions in one list. */

import { useEffect, useRef, useState, type JSX } from 'react';
import { momentText, durationText } from '../../../model/time.js';
import type { OperationsEvent } from '../model/events.js';
import { Section } from '../../../lab/sidebar/Section.js';
import { AlertTools } from './AlertTools.js';
import { EXTENSIONS, useOperationsStore } from './store.js';

const AT_FIRST = 6;

export function EventList(props: {
  readonly events: readonly OperationsEvent[];
  /** The key of the event to scroll into view. */
  readonly picked: string;
}): JSX.Element {
  const { events, picked } = props;
  const [limit, setLimit] = useState(AT_FIRST);
  const shown = events.filter((it, at) => at < limit || it.key === picked);
  return (
    <Section
      title="Events"
      count={events.length}
      empty={
        <p className="vgd-side-empty">No alerts, incidents, or revisions in this time range.</p>
      }
    >
      {shown.map(it => (
        <Entry key={it.key} event={it} isPicked={it.key === picked} />
      ))}
      {shown.length < events.length ? (
        <li className="vgd-side-empty vgd-side-actions">
          <button
            type="button"
            onClick={() => {
              setLimit(limit * 3);
            }}
          >
            Show more ({events.length - shown.length})
          </button>
        </li>
      ) : null}
    </Section>
  );
}

function Entry(props: {
  readonly event: OperationsEvent;
  readonly isPicked: boolean;
}): JSX.Element {
  const { event, isPicked } = props;
  const { kind, flow, title, sentence, detail, tone, start, end, alert } = event;
  const store = useOperationsStore();
  const item = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (isPicked) item.current?.scrollIntoView({ block: 'nearest' });
  }, [isPicked]);
  const lasted =
    end === null
      ? ', ongoing'
      : end - start >= 1 && kind !== 'revision'
        ? `, for ${durationText(end - start)}`
        : '';
  return (
    <li
      ref={item}
      className="vgd-ops-entry"
      data-kind={kind}
      data-tone={tone}
      aria-current={isPicked}
      data-testid={kind}
    >
      <div>
        <b>{[flow, title].filter(Boolean).join(' · ')}</b>
        <button
          type="button"
          title="View this flow at this time"
          onClick={() => {
            const length = (end ?? Date.now() / 1000) - start;
            const margin = Math.max(length / 4, 60);
            store.select({ flow, end: start + length + margin, span: length + 2 * margin });
          }}
        >
          {momentText(start * 1000)}
          {lasted}
        </button>
      </div>
      {sentence ? <p>{sentence}</p> : null}
      {detail ? <p>{detail}</p> : null}
      {alert && end === null ? <AlertTools alert={alert} flow={flow} /> : null}
      {EXTENSIONS.map(({ route, Details }) => (
        <Details key={route} event={event} />
      ))}
    </li>
  );
}
