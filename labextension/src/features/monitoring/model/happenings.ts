/** Alerts, incidents and revisions as one list, and what else healing and history tell. */

import {
  fieldsOf,
  isObject,
  numberOf,
  numberOrNull,
  objectsOf,
  textOf,
  textsOf
} from '../../../model/entry.js';
import { ownerOf } from '../../../model/spaces.js';

type Fields = Readonly<Record<string, unknown>>;

export type Tone = 'bad' | 'warn' | 'good' | 'plain';

export interface Alert {
  readonly id: string;
  readonly name: string;
  readonly runbook: string;
  readonly isSilenced: boolean;
  /** Who has acknowledged it; null: nobody. */
  readonly acknowledgedBy: string | null;
}

export interface Remedy {
  readonly id: string;
  readonly remedy: string;
  readonly target: string;
  readonly sentence: string;
  readonly state: string;
  readonly outcome: string;
  readonly canApply: boolean;
  readonly canUndo: boolean;
}

export interface Happening {
  readonly key: string;
  readonly kind: 'alert' | 'incident' | 'revision';
  /** Empty: it is about a worker, or the platform. */
  readonly flow: string;
  readonly title: string;
  readonly sentence: string;
  readonly detail: string;
  readonly tone: Tone;
  readonly start: number;
  /** Null while it goes on. */
  readonly end: number | null;
  readonly alert?: Alert;
  readonly remedies?: readonly Remedy[];
}

export interface Silence {
  readonly id: string;
  readonly about: string;
  readonly until: number;
}

export interface Alerts {
  readonly happenings: readonly Happening[];
  readonly silences: readonly Silence[];
  readonly problems: readonly string[];
}

export interface Rule {
  readonly flow: string;
  readonly remedy: string;
  readonly mode: string;
}

export interface Forecast {
  readonly kind: string;
  readonly worker: string;
  readonly series: string;
  readonly sentence: string;
  readonly time: number;
  readonly value: number;
  readonly limit: number;
  /** Per second: the least, the likeliest, the greatest. */
  readonly slopes: readonly [low: number, middle: number, high: number];
  readonly reached: number | null;
}

export interface Healing {
  readonly mode: string;
  readonly happenings: readonly Happening[];
  readonly rules: readonly Rule[];
  readonly forecasts: readonly Forecast[];
  readonly capacity: string;
  readonly setAside: readonly (readonly [flow: string, count: number])[];
}

export interface Figures {
  readonly availability: number | null;
  readonly mttr: number | null;
  readonly incidents: number;
  readonly failureRate: number | null;
  readonly failed: number;
  readonly deployments: number;
  readonly perDay: number | null;
}

export interface History {
  /** How far the figures look back. */
  readonly days: number;
  readonly happenings: readonly Happening[];
  /** By flow; the empty name has those of all flows. */
  readonly figures: ReadonlyMap<string, Figures>;
}

export function parseAlerts(data: unknown): Alerts {
  const { alerts, resolved, silences, problems } = fieldsOf(data);
  const firing = objectsOf(alerts).filter(alert => alert['state'] === 'firing');
  return {
    happenings: [...firing, ...objectsOf(resolved)].map(parseAlert),
    silences: objectsOf(silences).map(silence => ({
      id: textOf(silence['id']),
      about: Object.values(fieldsOf(silence['matchers'])).map(textOf).join(', '),
      until: numberOf(silence['until'])
    })),
    problems: textsOf(problems)
  };
}

function parseAlert(item: Fields): Happening {
  const { acknowledged, severity } = item;
  const [id, name] = [textOf(item['id']), textOf(item['name'])];
  return {
    key: `alert ${id} ${numberOf(item['since'])}`,
    kind: 'alert',
    flow: textOf(fieldsOf(item['labels'])['flow']),
    title: `Alert ${name}`,
    sentence: textOf(item['summary']),
    detail: textOf(item['description']),
    tone: severity === 'critical' ? 'bad' : severity === 'info' ? 'plain' : 'warn',
    start: numberOf(item['since']),
    end: numberOrNull(item['resolved']),
    alert: {
      id,
      name,
      runbook: textOf(item['runbook']),
      isSilenced: item['silenced'] === true,
      acknowledgedBy: isObject(acknowledged) ? ownerOf(acknowledged['by']) : null
    }
  };
}

export function parseHealing(data: unknown): Healing {
  const fields = fieldsOf(data);
  return {
    mode: textOf(fields['mode']),
    happenings: objectsOf(fields['incidents']).map(parseIncident),
    rules: objectsOf(fields['rules']).map(rule => ({
      flow: textOf(rule['flow']),
      remedy: textOf(rule['remedy']),
      mode: textOf(rule['mode'])
    })),
    forecasts: objectsOf(fields['forecasts']).map(item => ({
      kind: textOf(item['kind']),
      worker: textOf(item['worker']),
      series: textOf(item['series']),
      sentence: textOf(item['sentence']),
      time: numberOf(item['time']),
      value: numberOf(item['value']),
      limit: numberOf(item['limit']),
      slopes: [numberOf(item['slope_low']), numberOf(item['slope']), numberOf(item['slope_high'])],
      reached: numberOrNull(item['reached'])
    })),
    capacity: textOf(fieldsOf(fields['capacity'])['sentence']),
    setAside: Object.entries(fieldsOf(fields['set_aside']))
      .map(([flow, count]) => [flow, numberOf(count)] as const)
      .filter(([, count]) => count > 0)
  };
}

function parseIncident(item: Fields): Happening {
  const [worker, needsPerson] = [textOf(item['worker']), textOf(item['needs_person'])];
  const isManual = item['kind'] === 'manual';
  return {
    key: `incident ${String(item['id'])}`,
    kind: 'incident',
    flow: textOf(item['flow']),
    title: isManual ? 'By hand' : worker ? `Incident on ${worker}` : 'Incident',
    sentence: textOf(item['sentence']),
    detail: needsPerson,
    tone: isManual ? 'plain' : needsPerson ? 'bad' : 'warn',
    start: numberOf(item['opened']),
    end: numberOrNull(item['closed']),
    remedies: objectsOf(item['actions']).map(action => ({
      id: String(action['id']),
      remedy: textOf(action['remedy']),
      target: textOf(action['target']),
      sentence: textOf(action['sentence']),
      state: textOf(action['state']),
      outcome: textOf(action['outcome']),
      canApply: action['can_apply'] === true,
      canUndo: action['can_undo'] === true
    }))
  };
}

export function parseHistory(data: unknown): History {
  const { revisions, figures, flows } = fieldsOf(data);
  const byFlow = Object.entries({ ...fieldsOf(flows), '': figures });
  return {
    days: numberOf(fieldsOf(figures)['days']),
    happenings: objectsOf(revisions).map(parseRevision),
    figures: new Map(byFlow.map(([flow, item]) => [flow, parseFigures(fieldsOf(item))]))
  };
}

function parseRevision(item: Fields): Happening {
  const [flow, verdict] = [textOf(item['flow']), textOf(item['verdict'])];
  const [number, start] = [numberOf(item['revision']), numberOf(item['created'])];
  const owner = ownerOf(item['owner']);
  const worse = objectsOf(item['checks']).filter(check => check['verdict'] === 'worse');
  const sentence = textOf(item['text']);
  return {
    key: `revision ${flow} ${number}`,
    kind: 'revision',
    flow,
    title: `Revision ${number}${owner ? ` by ${owner}` : ''}${verdict === 'not judged' ? '' : `: ${verdict}`}`,
    sentence,
    detail: worse
      .map(check => textOf(check['text']))
      .filter(text => !sentence.toLowerCase().includes(text.toLowerCase().replace(/\.$/, '')))
      .join(' '),
    tone: item['failed'] === true ? 'bad' : verdict === 'passed' ? 'good' : 'plain',
    start,
    end: verdict === 'judging' ? null : (numberOrNull(item['ended']) ?? start)
  };
}

function parseFigures(item: Fields): Figures {
  return {
    availability: numberOrNull(item['availability']),
    mttr: numberOrNull(item['mttr_s']),
    incidents: numberOf(item['incidents']),
    failureRate: numberOrNull(item['change_failure_rate']),
    failed: numberOf(item['failed']),
    deployments: numberOf(item['deployments']),
    perDay: numberOrNull(item['deployments_per_day'])
  };
}

/** Those of a flow (empty: of all) that touch a stretch of time: open ones first, then the newest. */
export function happeningsIn(
  all: readonly Happening[],
  flow: string,
  start: number,
  end: number
): Happening[] {
  return all
    .filter(it => (!flow || it.flow === flow) && it.start <= end && (it.end ?? end) >= start)
    .sort((a, b) => Number(b.end === null) - Number(a.end === null) || b.start - a.start);
}
