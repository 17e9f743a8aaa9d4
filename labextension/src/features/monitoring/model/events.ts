/** Merges alerts, incidents and revisions into one list of events. */

import type * as Rest from '../../../generated/rest.js';
import { ownerOf } from '../../../model/spaces.js';

export type Tone = 'bad' | 'warn' | 'good' | 'plain';

export interface OperationsEvent {
  readonly key: string;
  readonly kind: 'alert' | 'incident' | 'revision';
  /** Empty for an event about a worker or the platform. */
  readonly flow: string;
  readonly title: string;
  readonly sentence: string;
  readonly detail: string;
  readonly tone: Tone;
  readonly start: number;
  /** Null while it is ongoing. */
  readonly end: number | null;
  readonly alert?: Rest.Alert;
}

interface WithEvents {
  readonly events: readonly OperationsEvent[];
}

export type Alerts = Pick<Rest.Responses['listAlerts'], 'silences' | 'problems'> & WithEvents;
export type History = Partial<Rest.History> & WithEvents;

/** Here and below, the answer is absent when its request has failed or has not been made. */
export function parseAlerts(answer?: Rest.Responses['listAlerts']): Alerts {
  const { alerts = [], resolved = [], silences = [], problems = [] } = answer ?? {};
  const firing = alerts.filter(({ state }) => state === 'firing');
  return { events: [...firing, ...resolved].map(parseAlert), silences, problems };
}

function parseAlert(alert: Rest.Alert): OperationsEvent {
  const { id, name, severity, since } = alert;
  return {
    key: `alert ${id} ${since}`,
    kind: 'alert',
    flow: alert.labels['flow'] ?? '',
    title: `Alert ${name}`,
    sentence: alert.summary,
    detail: alert.description,
    tone: severity === 'critical' ? 'bad' : severity === 'info' ? 'plain' : 'warn',
    start: since,
    end: alert.resolved,
    alert
  };
}

export function parseHistory(answer?: Rest.History): History {
  return { ...answer, events: answer?.revisions.map(parseRevision) ?? [] };
}

function parseRevision(item: Rest.History['revisions'][number]): OperationsEvent {
  const { flow, revision, verdict, created, text: sentence } = item;
  const owner = ownerOf(item.owner);
  return {
    key: `revision ${flow} ${revision}`,
    kind: 'revision',
    flow,
    title: `Revision ${revision}${owner ? ` by ${owner}` : ''}${verdict === 'not judged' ? '' : `: ${verdict}`}`,
    sentence,
    detail: item.checks
      .filter(check => check.verdict === 'worse')
      .map(check => check.text)
      .filter(text => !sentence.toLowerCase().includes(text.toLowerCase().replace(/\.$/, '')))
      .join(' '),
    tone: item.failed ? 'bad' : verdict === 'passed' ? 'good' : 'plain',
    start: created,
    end: verdict === 'judging' ? null : (item.ended ?? created)
  };
}

/** The events of a flow (of all, if empty) in a time range: ongoing first, then the newest. */
export function eventsIn(
  all: readonly OperationsEvent[],
  flow: string,
  start: number,
  end: number
): OperationsEvent[] {
  return all
    .filter(it => (!flow || it.flow === flow) && it.start <= end && (it.end ?? end) >= start)
    .sort((a, b) => Number(b.end === null) - Number(a.end === null) || b.start - a.start);
}
